package archive_test

import (
	"fmt"
	"log"

	"github.com/quorate/quorate/raftnode/archive"
)

// This example opens an archive, lists some of its entries and rebuilds a past state. The path can
// also be a replica's data directory or a bundle.
func ExampleOpenReader() {
	r, err := archive.OpenReader("testdata/v1")
	if err != nil {
		log.Fatal(err)
	}
	for _, info := range r.Info() {
		fmt.Printf("%s has entries %d to %d\n", info.Replica, info.First, info.Last)
	}

	for record, err := range r.Records(2, 4) {
		if err != nil {
			log.Fatal(err)
		}
		for _, command := range record.Entry.Commands {
			fmt.Println(record.Index, command.Op, command.Route)
		}
	}

	state, _, err := r.StateAt(4)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(len(state.Nodes()), "workers at index 4")
	// Output:
	// lb1 has entries 2 to 82
	// 2 CONFIG w0
	// 3 CONFIG w1
	// 4 CONFIG w2
	// 3 workers at index 4
}
