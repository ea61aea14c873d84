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

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/app/history/historytest"
)

// steering is a name that clears the screen, sets the title of the window and turns a line round.
const steering = "a\x1b[2J\x1b]0;t\x07b\u009b2J\u202ec\u2066d\u2028e"

// fill puts text into every string of a value, one element into each list, and a 1 into each number.
func fill(v reflect.Value, text string) {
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
		fill(v.Elem(), text)
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		fill(v.Index(0), text)
	case reflect.Map:
		key, value := reflect.New(v.Type().Key()).Elem(), reflect.New(v.Type().Elem()).Elem()
		fill(key, text)
		fill(value, text)
		v.Set(reflect.MakeMap(v.Type()))
		v.SetMapIndex(key, value)
	case reflect.Struct:
		if v.Type() == reflect.TypeFor[time.Time]() {
			return
		}
		for i := range v.NumField() {
			fill(v.Field(i), text)
		}
	}
}

// hostileReplica answers everything with steering, or refuses everything with it.
func hostileReplica(t *testing.T, refuses bool) (address string) {
	answer := func(w http.ResponseWriter, into any) {
		fill(reflect.ValueOf(into).Elem(), steering)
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
			answer(w, new(admin.Status))
		case path == "/api/v1/workers" && r.Method == "POST":
			answer(w, new(admin.Added))
		case path == "/api/v1/workers":
			answer(w, new(admin.Workers))
		case path == "/api/v1/why":
			answer(w, new(admin.Why))
		case path == "/api/v1/doctor":
			answer(w, new(admin.Findings))
		case path == "/api/v1/events":
			fmt.Fprint(w, "data: ")
			answer(w, new(admin.Event))
		case strings.HasPrefix(path, "/api/v1/replicas/"):
			answer(w, new(admin.Removed))
		case path == "/api/v1/transfer":
			answer(w, new(admin.Leads))
		default:
			answer(w, new(admin.Drain))
		}
	}))
	t.Cleanup(s.Close)
	return strings.TrimPrefix(s.URL, "http://")
}

// Whatever names, reasons and errors there are, no command lets them steer the terminal.
func TestNothingSteersTheTerminal(t *testing.T) {
	p := historytest.New(t)
	name := fsm.JVMRoute("w\u009b2J\u202e") // what a worker may be called
	p.Add(2, "20:00:00", historytest.Config(string(name), "", "ajp://10.0.1.21:8009"))
	p.Add(3, "20:00:01", fsm.Command{Op: fsm.OpEnable, Origin: fsm.FromWorker, Route: name, Aliases: []string{"localhost"}, Contexts: []fsm.Path{"/\u202ea"}})
	p.Add(4, "20:00:02", fsm.Command{Op: fsm.OpHold, Origin: fsm.FromOperator, Route: name, By: "\u202eops", Reason: "\u2066why"})
	dir := p.Close()
	for _, refuses := range []bool{false, true} {
		address := hostileReplica(t, refuses)
		for _, args := range [][]string{
			{"status"}, {"workers"}, {"workers", steering}, {"workers", "remove", steering}, {"workers", "add", "a", "--url", "http://10.0.0.5"}, {"workers", "add", steering}, {"contexts"}, {"why", "/" + steering}, {"events"},
			{"doctor"}, {"replicas"}, {"replicas", "remove", steering}, {"replicas", "transfer", steering}, {"health"},
			{"hold", steering, "--reason", steering}, {"release", steering, "--context", steering}, {"drain", steering, "--no-wait"},
			{"replay", "log"}, {"replay", "state"}, {"replay", "diff", "2", "4"}, {"replay", "why", "/\u202ea/b"}, {"replay", "info"},
			{"replay", "bisect", "--when", "holds > 0"}, {steering}, {"status", "--" + steering},
		} {
			if args[0] == "replay" {
				args = append(args, "--dir", dir)
			} else if args[0] != steering {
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
