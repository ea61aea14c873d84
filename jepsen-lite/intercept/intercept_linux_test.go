package intercept

import (
	"debug/elf"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// Each kind of Answer has its documented effect on a process that writes to a file. The test
// re-executes itself as that process, because the host's programs can have another architecture.
func TestAnswerControlsSystemCall(t *testing.T) {
	if os.Getenv("WRITE_TEXT") != "" {
		if _, err := fmt.Println("text"); err != nil {
			fmt.Fprintln(os.Stderr, err)
		}
		unix.Exit(0) // the testing package must not add its own output
	}
	if err := Available(); err != nil {
		t.Skip("seccomp notifications are not available:", err)
	}
	const lasts = 200 * time.Millisecond
	for _, test := range []struct {
		name, has, says string
		answer          func() Answer
	}{
		{"the kernel does it", "text\n", "", func() Answer { return Answer{} }},
		{"it fails", "", "no space left on device", func() Answer { return Answer{Errno: unix.ENOSPC} }},
		{"it hangs", "text\n", "", func() Answer { time.Sleep(lasts); return Answer{} }},
	} {
		t.Run(test.name, func(t *testing.T) {
			file, err := os.Create(filepath.Join(t.TempDir(), "file"))
			if err != nil {
				t.Fatal(err)
			}
			defer file.Close()
			var says strings.Builder
			cmd := exec.Command("/proc/self/exe", "-test.run", "^TestAnswerControlsSystemCall$")
			cmd.Env = append(os.Environ(), "WRITE_TEXT=1")
			cmd.Stdout, cmd.Stderr = file, &says
			began := time.Now()
			err = Wrap(cmd, []Rule{{Number: Write}}, func(c *Call) Answer {
				if c.File() == file.Name() {
					return test.answer()
				}
				return Answer{}
			})
			if err != nil {
				t.Fatal(err)
			}
			if err := cmd.Run(); err != nil {
				t.Fatal(err)
			}
			took := time.Since(began)
			text, err := os.ReadFile(file.Name())
			if err != nil || string(text) != test.has || !strings.Contains(says.String(), test.says) {
				t.Errorf("the file has %q, %v, want %q; the process says %q", text, err, test.has, &says)
			}
			if test.name == "it hangs" && took < lasts {
				t.Errorf("it took %s, want %s", took, lasts)
			}
		})
	}
}

func TestProgramOfAnotherArchitectureIsRejected(t *testing.T) {
	header, err := binary.Append(nil, binary.LittleEndian, elf.Header64{
		Ident:   [16]byte{0x7f, 'E', 'L', 'F', byte(elf.ELFCLASS64), byte(elf.ELFDATA2LSB), byte(elf.EV_CURRENT)},
		Machine: uint16(elf.EM_IA_64), Version: uint32(elf.EV_CURRENT),
	})
	program := filepath.Join(t.TempDir(), "program")
	if err := errors.Join(err, os.WriteFile(program, header, 0o700)); err != nil {
		t.Fatal(err)
	}
	if err := Wrap(exec.Command(program), []Rule{{Number: Write}}, nil); err == nil || !strings.Contains(err.Error(), "it is built for EM_IA_64") {
		t.Errorf("got %v, want an error that names the architecture", err)
	}
}

// A Go process sees the configured time, before and after a clock jump. The test re-executes itself
// as that process.
func TestProcessSeesClockOffset(t *testing.T) {
	if os.Getenv("TELL_TIME") != "" {
		for range 2 {
			fmt.Println(time.Now().Unix())
			_, _ = os.Stdin.Read(make([]byte, 1))
		}
		return
	}
	if err := Available(); err != nil {
		t.Skip("seccomp notifications are not available:", err)
	}
	program, file := filepath.Join(t.TempDir(), "program"), filepath.Join(t.TempDir(), "clock")
	cmd := exec.Command(program, "-test.run", "^TestProcessSeesClockOffset$")
	cmd.Env = append(os.Environ(), "TELL_TIME=1")
	in, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	out, err := cmd.StdoutPipe()
	err = errors.Join(err, WithoutVDSO("/proc/self/exe", program), SetClock(file, time.Hour), Clock(cmd, file))
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	defer cmd.Wait()
	defer in.Close()
	for _, ahead := range []time.Duration{time.Hour, -time.Hour} {
		if err := SetClock(file, ahead); err != nil {
			t.Fatal(err)
		}
		if ahead < 0 {
			_, _ = in.Write([]byte("\n"))
		}
		var seconds int64
		if _, err := fmt.Fscan(out, &seconds); err != nil {
			t.Fatal(err)
		}
		if off := time.Until(time.Unix(seconds, 0)) - ahead; off.Abs() > time.Minute {
			t.Errorf("the clock is off by %s, want %s", off+ahead, ahead)
		}
	}
}
