package route_test

import (
	"fmt"
	"log"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy/route"
)

func ExampleDecide() {
	state, _, err := fsm.Apply(fsm.New(), fsm.Entry{Schema: 1, Commands: []fsm.Command{
		{Op: fsm.OpConfig, Route: "w1", Config: &fsm.NodeConfig{
			Type: "http", Host: "10.0.0.1", Port: 8080,
			Sticky: true, Cookie: "JSESSIONID", PathParam: "jsessionid",
		}},
		{Op: fsm.OpEnable, Route: "w1", Aliases: []string{"localhost"}, Contexts: []fsm.Path{"/shop"}},
		{Op: fsm.OpStatus, Route: "w1", Load: 80},
	}})
	if err != nil {
		log.Fatal(err)
	}
	table := route.Compile(state, route.Options{})

	for _, target := range []string{"/shop/cart", "/blog"} {
		path, reason := route.ParsePath(target, route.PathOptions{})
		if reason != route.None {
			log.Fatal(reason)
		}
		request := route.NewFacts("localhost", path, []string{"JSESSIONID=8F3A.w1"})
		if d := route.Decide(table, &request); d.Node != nil {
			fmt.Println(target, "->", d.Node.Route, "sticky:", d.Sticky)
		} else {
			fmt.Println(target, "->", d.Status, d.Why)
		}
	}
	// Output:
	// /shop/cart -> w1 sticky: true
	// /blog -> 404 no matching application
}
