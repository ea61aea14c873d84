package client_test

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"

	"github.com/quorate/quorate/mcmp/client"
)

// This example registers a worker with one context. A long-running worker would call Run instead
// of Cycle, and Shutdown when it stops.
func Example() {
	// A fake load balancer that prints and accepts every message.
	balancer := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		fmt.Printf("%s %q\n", r.Method, body)
	}))
	defer balancer.Close()

	worker, err := client.New(client.Config{
		Proxies: []client.Proxy{{Address: balancer.Listener.Addr().String()}},
		Node:    client.Node{Route: "w1", Host: "10.0.0.1", Port: 8080},
		Hosts:   []client.Host{{Name: "localhost", Contexts: []client.Context{{Path: "/shop"}}}},
	})
	if err != nil {
		fmt.Println(err)
		return
	}
	defer worker.Close()

	if err := worker.Cycle(context.Background()); err != nil {
		fmt.Println(err)
		return
	}
	fmt.Println("state:", worker.States()[0].State)
	// Output:
	// INFO ""
	// CONFIG "JVMRoute=w1&Host=10.0.0.1&Port=8080&StickySessionForce=No&Type=http"
	// ENABLE-APP "JVMRoute=w1&Alias=localhost&Context=%2Fshop"
	// STATUS "JVMRoute=w1&Load=100"
	// state: OK
}
