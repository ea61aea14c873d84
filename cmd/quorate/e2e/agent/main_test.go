//go:build (e2e || check) && linux

// Package agent tests `quorate agent` with real processes. `make suite NAME=check-agent` adds
// Spring Boot, Quarkus and Express.
package agent

import (
	"cmp"
	"crypto/rand"
	"fmt"
	"net/http"
	"os"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/quorate/quorate/test/e2ekit"
)

func TestMain(m *testing.M) {
	if len(os.Args) == 2 && os.Args[1] == "shop" {
		serveShop()
	}
	e2ekit.Main(m)
}

// serveShop is an application like those in testdata. SIGTERM ends it immediately, even during a request.
func serveShop() {
	var mu sync.Mutex
	sessions, values := map[string]int{}, map[string]string{"load": "100", "ready": "200"}
	http.HandleFunc("/shop/visit", func(w http.ResponseWriter, r *http.Request) {
		mu.Lock()
		id := rand.Text()
		if c, err := r.Cookie("SESSION"); err == nil && sessions[c.Value] > 0 {
			id = c.Value
		}
		sessions[id]++
		visits := sessions[id]
		mu.Unlock()
		<-time.After(20 * time.Millisecond)
		http.SetCookie(w, &http.Cookie{Name: "SESSION", Value: id, Path: "/shop"})
		fmt.Fprint(w, os.Getenv("QUORATE_AGENT_NAME"), " ", visits)
	})
	http.HandleFunc("/shop/{page}", func(w http.ResponseWriter, r *http.Request) {
		page := r.PathValue("page")
		mu.Lock()
		values[page] = cmp.Or(r.FormValue("set"), values[page])
		value := values[page]
		mu.Unlock()
		switch page {
		case "ready":
			status, _ := strconv.Atoi(value)
			w.WriteHeader(status)
		case "load":
			fmt.Fprintln(w, value)
		case "pid":
			fmt.Fprint(w, os.Getpid())
		case "exit":
			os.Exit(7)
		case "hang":
			<-r.Context().Done()
		}
	})
	panic(http.ListenAndServe("127.0.0.1:"+os.Getenv("QUORATE_AGENT_PORT"), nil))
}
