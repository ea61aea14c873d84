package mcmp_test

import (
	"errors"
	"fmt"

	"github.com/quorate/quorate/mcmp"
)

func ExampleParse() {
	body := "JVMRoute=w1&Alias=localhost%2Cshop.example&Context=%2Fshop"
	m, err := mcmp.Parse("ENABLE-APP", false, []byte(body))
	if err != nil {
		fmt.Println(err)
		return
	}
	fmt.Println(m.Method, m.Command.Route, m.Command.Aliases, m.Command.Contexts)
	// Output: ENABLE-APP w1 [localhost shop.example] [/shop]
}

func ExampleParse_invalidField() {
	_, err := mcmp.Parse("CONFIG", false, []byte("JVMRoute=w1&Host=10.0.0.1&Port=0"))
	if e, ok := errors.AsType[*mcmp.Error](err); ok {
		fmt.Println(e.Mess)
		fmt.Printf("%s=%s\n", e.Field, e.Value)
	}
	// Output:
	// SYNTAX: Port field has bad value
	// Port=0
}
