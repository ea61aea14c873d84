package sample

import (
	"fmt"
	"os"
	"strings"
	"testing"
)

func TestPasses(t *testing.T) {
	t.Log(strings.Repeat("chatter ", 1000) + "\nchatter")
	fmt.Println("stray output, such as a report of the race detector")
}

func TestAllowedSkip(t *testing.T) { t.Skip("node is not installed") }
func TestOtherSkip(t *testing.T)   { t.Run("inner", func(t *testing.T) { t.Skip("the host is busy") }) }
func TestFails(t *testing.T)       { t.Error("wrong result") }
func TestExits(t *testing.T)       { t.Log("last words"); os.Exit(2) }

func TestBuriesItsError(t *testing.T) {
	t.Error("the cause")
	t.Log("the end of the log:" + strings.Repeat("\nline", 40))
}
