package cli

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"reflect"
	"strings"
	"testing"
	"time"
	"unicode"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/history/historytest"
	"github.com/quorate/quorate/fsm"
)

// escapeSequences is a name that would clear the screen, set the window title and reverse the text
// direction.
const escapeSequences = "a\x1b[2J\x1b]0;t\x07b\u009b2J\u202ec\u2066d\u2028e"

// fillStrings recursively sets every string in v to text and every number to 1, and gives every
// list one element.
func fillStrings(v reflect.Value, text string) {
	switch v.Kind() {
	case reflect.String:
		v.SetString(text)
	case reflect.Bool:
		v.SetBool(true)
	case reflect.Int, reflect.Int64:
		v.SetInt(1)
	case reflect.Uint64:
		v.SetUint(1)
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fillStrings(v.Elem(), text)
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		fillStrings(v.Index(0), text)
	case reflect.Map:
		key, value := reflect.New(v.Type().Key()).Elem(), reflect.New(v.Type().Elem()).Elem()
		fillStrings(key, text)
		fillStrings(value, text)
		v.Set(reflect.MakeMap(v.Type()))
		v.SetMapIndex(key, value)
	case reflect.Struct:
		if v.Type() == reflect.TypeFor[time.Time]() {
			return
		}
		for _, field := range v.Fields() {
			fillStrings(field, text)
		}
	}
}

// hostileReplica starts a fake replica that puts escapeSequences into every response. If the
// refuses argument is true, all responses are errors.
func hostileReplica(t *testing.T, refuses bool) (address string) {
	answer := func(w http.ResponseWriter, into any) {
		fillStrings(reflect.ValueOf(into).Elem(), escapeSequences)
		if err := json.NewEncoder(w).Encode(into); err != nil {
			t.Error(err)
		}
	}
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch path := r.URL.Path; {
		case refuses:
			w.WriteHeader(http.StatusConflict)
			answer(w, new(struct{ Error, Detail, Hint string }))
		case path == "/api/v1/status":
			answer(w, new(api.Status))
		case path == "/api/v1/workers" && r.Method == "POST":
			answer(w, new(api.Added))
		case path == "/api/v1/workers":
			answer(w, new(api.Workers))
		case path == "/api/v1/why":
			answer(w, new(api.Why))
		case path == "/api/v1/doctor":
			answer(w, new(api.Findings))
		case path == "/api/v1/events":
			fmt.Fprint(w, "data: ")
			answer(w, new(api.Event))
		case strings.HasPrefix(path, "/api/v1/replicas/"):
			answer(w, new(api.Removed))
		case path == "/api/v1/transfer":
			answer(w, new(api.TransferResult))
		default:
			answer(w, new(api.Drain))
		}
	}))
	t.Cleanup(s.Close)
	return strings.TrimPrefix(s.URL, "http://")
}

// No command passes control characters from names, reasons or errors to the terminal.
func TestOutputEscapesControlCharacters(t *testing.T) {
	p := historytest.New(t)
	name := fsm.JVMRoute("w\u009b2J\u202e") // worker name validation accepts these control characters
	p.Add(2, "20:00:00", historytest.Config(string(name), "", "ajp://10.0.1.21:8009"))
	p.Add(3, "20:00:01", fsm.Command{Op: fsm.OpEnable, Origin: fsm.FromWorker, Route: name, Aliases: []string{"localhost"}, Contexts: []fsm.Path{"/\u202ea"}})
	p.Add(4, "20:00:02", fsm.Command{Op: fsm.OpHold, Origin: fsm.FromOperator, Route: name, By: "\u202eops", Reason: "\u2066why"})
	dir := p.Close()
	for _, refuses := range []bool{false, true} {
		address := hostileReplica(t, refuses)
		for _, args := range [][]string{
			{"status"}, {"workers"}, {"workers", escapeSequences}, {"workers", "remove", escapeSequences}, {"workers", "add", "a", "--url", "http://10.0.0.5"}, {"workers", "add", escapeSequences}, {"contexts"}, {"why", "/" + escapeSequences}, {"events"},
			{"doctor"}, {"replicas"}, {"replicas", "remove", escapeSequences}, {"replicas", "transfer", escapeSequences}, {"health"},
			{"hold", escapeSequences, "--reason", escapeSequences}, {"release", escapeSequences, "--context", escapeSequences}, {"drain", escapeSequences, "--no-wait"},
			{"replay", "log"}, {"replay", "state"}, {"replay", "diff", "2", "4"}, {"replay", "why", "/\u202ea/b"}, {"replay", "info"},
			{"replay", "bisect", "--when", "holds > 0"}, {escapeSequences}, {"status", "--" + escapeSequences},
		} {
			if args[0] == "replay" {
				args = append(args, "--dir", dir)
			} else if args[0] != escapeSequences {
				args = append(args, "--addr", address)
			}
			var out bytes.Buffer
			run(args, nil, &out, &out)
			if out.Len() == 0 {
				t.Errorf("%q prints nothing", args)
			}
			for _, r := range out.String() {
				if !unicode.IsPrint(r) && r != '\n' {
					t.Errorf("%q prints %q:\n%q", args, r, out.String())
					break
				}
			}
		}
	}
}
