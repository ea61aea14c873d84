//go:build !purego

#include "go_asm.h"
#include "textflag.h"

// These functions use only SSE2, which every amd64 processor has. They never read beyond the capacity of b.

#define REPEATED(name, word) \
	DATA name<>+0(SB)/8, $word; \
	DATA name<>+8(SB)/8, $word; \
	GLOBL name<>(SB), RODATA|NOPTR, $16

REPEATED(lastControl, 0x1f1f1f1f1f1f1f1f)
REPEATED(delete, 0x7f7f7f7f7f7f7f7f)
REPEATED(caseBit, 0x2020202020202020)
REPEATED(letterA, 0x6161616161616161)
REPEATED(lastLetter, 0x1919191919191919)
REPEATED(hyphen, 0x2d2d2d2d2d2d2d2d)

// CONTROLS sets a bit in DX for each control character in the 16 bytes at SI+offset.
#define CONTROLS(offset) \
	MOVOU    (SI)(offset*1), X0; \
	MOVO     X0, X1; \
	PMINUB   X2, X1; \
	PCMPEQB  X0, X1; \
	PCMPEQB  X3, X0; \
	POR      X1, X0; \
	PMOVMSKB X0, DX

// func indexControl(b []byte, i int) int
TEXT ·indexControl(SB), NOSPLIT, $0-40
	MOVQ  b_base+0(FP), SI
	MOVQ  b_len+8(FP), BX
	MOVQ  i+24(FP), AX
	SUBQ  $16, BX               // the offset of the last 16 bytes
	JLT   short
	MOVOU lastControl<>(SB), X2
	MOVOU delete<>(SB), X3
	CMPQ  AX, BX
	JGT   last

loop:
	CONTROLS(AX)
	TESTL DX, DX
	JNZ   found
	ADDQ  $16, AX
	CMPQ  AX, BX
	JLE   loop

last:
	// Test the last 16 bytes, count the end of b as a hit, and ignore the bytes before AX.
	CONTROLS(BX)
	ORL  $0x10000, DX
	MOVQ AX, CX
	SUBQ BX, CX
	SHRL CX, DX

found:
	BSFL DX, DX
	ADDQ DX, AX

done:
	MOVQ AX, ret+32(FP)
	RET

short:
	ADDQ $16, BX

next:
	CMPQ    AX, BX
	JGE     done
	MOVBLZX (SI)(AX*1), DX
	CMPL    DX, $0x20
	JLT     done
	CMPL    DX, $0x7f
	JEQ     done
	INCQ    AX
	JMP     next

// func scanPlainLines(b []byte, at int, to []Field) int
TEXT ·scanPlainLines(SB), NOSPLIT, $0-64
	MOVQ    b_base+0(FP), SI
	MOVQ    b_len+8(FP), R8
	SUBQ    $3, R8                // the last offset of a colon or CR, after which two more bytes are read
	MOVQ    b_cap+16(FP), BX
	SUBQ    $16, BX
	CMPQ    BX, R8
	CMOVQGT R8, BX                // the last offset from which 16 bytes are loaded
	MOVQ    at+24(FP), AX
	MOVQ    to_base+32(FP), DI
	XORL    CX, CX                // the number of lines
	MOVOU   lastControl<>(SB), X2
	MOVOU   delete<>(SB), X3
	MOVOU   caseBit<>(SB), X4
	MOVOU   letterA<>(SB), X5
	MOVOU   lastLetter<>(SB), X6
	MOVOU   hyphen<>(SB), X7

line:
	CMPQ CX, to_len+40(FP)
	JGE  done
	MOVQ AX, R9                   // the start of the name

name:
	CMPQ     AX, BX
	JGT      done
	MOVOU    (SI)(AX*1), X0
	MOVO     X0, X1
	POR      X4, X1
	PSUBB    X5, X1               // 0 to 25 for a letter
	PMAXUB   X6, X1
	PCMPEQB  X6, X1
	PCMPEQB  X7, X0
	POR      X1, X0
	PMOVMSKB X0, DX
	ADDQ     $16, AX
	XORL     $0xffff, DX
	JZ       name
	BSFL     DX, DX
	LEAQ     -16(AX)(DX*1), R10   // the colon
	CMPQ     R10, R9
	JEQ      done
	CMPQ     R10, R8
	JGT      done
	CMPW     (SI)(R10*1), $0x203a // ": "
	JNE      done
	LEAQ     2(R10), AX
	CMPB     (SI)(AX*1), $' '
	JLS      done

value:
	CMPQ  AX, BX
	JGT   done
	CONTROLS(AX)
	ADDQ  $16, AX
	TESTL DX, DX
	JZ    value
	BSFL  DX, DX
	LEAQ  -16(AX)(DX*1), AX       // the end of the value
	CMPQ  AX, R8
	JGT   done
	CMPW  (SI)(AX*1), $0x0a0d     // CRLF
	JNE   done
	CMPB  -1(SI)(AX*1), $' '
	JEQ   done
	CMPB  2(SI)(AX*1), $' '
	JEQ   done
	CMPB  2(SI)(AX*1), $'\t'
	JEQ   done

	MOVL R9, (Field_Name+Span_Start)(DI)
	MOVL R10, (Field_Name+Span_End)(DI)
	ADDL $2, R10
	MOVL R10, (Field_Value+Span_Start)(DI)
	MOVL AX, (Field_Value+Span_End)(DI)
	MOVB $0, Field_ID(DI)
	MOVB $0, Field_Underscore(DI)
	MOVB $0, Field_Listed(DI)
	ADDQ $Field__size, DI
	ADDQ $2, AX
	INCQ CX
	JMP  line

done:
	MOVQ CX, ret+56(FP)
	RET
