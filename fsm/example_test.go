package fsm_test

import (
	"fmt"
	"log"

	"github.com/quorate/quorate/fsm"
)

func ExampleApply() {
	before := fsm.New()
	after, results, err := fsm.Apply(before, fsm.Entry{Schema: 1, Time: 1000, Commands: []fsm.Command{
		{Op: fsm.OpConfig, Route: "w1", Config: &fsm.NodeConfig{
			Type: "http", Host: "10.0.0.1", Port: 8080,
			Sticky: true, Cookie: "JSESSIONID", PathParam: "jsessionid",
		}},
		{Op: fsm.OpEnable, Route: "w1", Aliases: []string{"localhost"}, Contexts: []fsm.Path{"/shop"}},
		{Op: fsm.OpStatus, Route: "w1", Load: 80},
		{Op: fsm.OpStatus, Route: "w2", Load: 80}, // rejected, because w2 is not registered
	}})
	if err != nil {
		log.Fatal(err)
	}
	for _, r := range results {
		fmt.Println(r.Code)
	}
	fmt.Println("load factor:", after.Node("w1").Load)
	fmt.Println("workers in the old state:", len(before.Nodes()))
	// Output:
	// OK
	// OK
	// OK
	// MEM
	// load factor: 80
	// workers in the old state: 0
}
