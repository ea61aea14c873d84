//go:build !purego

#include "textflag.h"

// These functions use only SSE2, which every amd64 processor has. They never read outside b.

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

// func skipLettersAndHyphens(b []byte, i int) int
TEXT ·skipLettersAndHyphens(SB), NOSPLIT, $0-40
	MOVQ b_base+0(FP), SI
	MOVQ b_len+8(FP), BX
	MOVQ i+24(FP), AX
	SUBQ $16, BX

loop:
	CMPQ     AX, BX
	JGT      done
	MOVOU    (SI)(AX*1), X0
	MOVOU    caseBit<>(SB), X1
	MOVOU    letterA<>(SB), X2
	MOVOU    lastLetter<>(SB), X3
	MOVOU    hyphen<>(SB), X4
	POR      X0, X1
	PSUBB    X2, X1             // 0 to 25 for a letter
	PMINUB   X1, X3
	PCMPEQB  X3, X1
	PCMPEQB  X4, X0
	POR      X1, X0
	PMOVMSKB X0, DX
	NOTL     DX
	BSFL     DX, DX
	ADDQ     DX, AX
	CMPL     DX, $16
	JEQ      loop

done:
	MOVQ AX, ret+32(FP)
	RET
