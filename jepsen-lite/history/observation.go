package history

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/quorate/quorate/mcmp/client"
)

// Registration is a worker's registration as a replica reports it.
type Registration struct {
	Address  string // host:port
	Load     int
	Contexts []string // sorted, in the form "/shop ENABLED"
}

// Unregistered is the value of Operation.Saw for a Look operation that did not find the worker.
const Unregistered = "nothing"

// String formats r for Operation.Saw in a Look operation, for example "127.0.0.1:8080 load 100,
// /shop ENABLED".
func (r *Registration) String() string {
	if r == nil {
		return Unregistered
	}
	return strings.Join(append([]string{fmt.Sprintf("%s load %d", r.Address, r.Load)}, r.Contexts...), ", ")
}

// ParseRegistration parses Operation.Saw of a Look operation. It returns nil for Unregistered.
func ParseRegistration(saw string) (*Registration, error) {
	if saw == Unregistered {
		return nil, nil
	}
	parts := strings.Split(saw, ", ")
	address, load, _ := strings.Cut(parts[0], " load ")
	n, err := strconv.Atoi(load)
	if err != nil {
		return nil, fmt.Errorf("registration %q: want ADDRESS load NUMBER, PATH STATUS, …", saw)
	}
	return &Registration{Address: address, Load: n, Contexts: parts[1:]}, nil
}

// Looks converts an INFO reply into one Look operation for each of the workers. The fields Who,
// Via, Began, Ended and Outcome are copied from o. A reply with an Age header may be stale, so the
// caller should set o.Outcome to Unknown in that case.
func Looks(o Operation, info string, workers ...string) ([]Operation, error) {
	all, err := client.ParseInfo(info)
	if err != nil {
		return nil, err
	}
	var list []Operation
	for _, name := range workers {
		var r *Registration
		if n, ok := all.Node(name); ok {
			r = &Registration{Address: n.Field("Host") + ":" + n.Field("Port")}
			if r.Load, err = strconv.Atoi(n.Field("Load")); err != nil {
				return nil, fmt.Errorf("load of %s: %w", name, err)
			}
			for _, v := range n.VHosts {
				for _, c := range v.Contexts {
					r.Contexts = append(r.Contexts, c.Path+" "+string(c.Status))
				}
			}
			slices.Sort(r.Contexts)
		}
		o.Kind, o.What, o.Saw = Look, name, r.String()
		list = append(list, o)
	}
	return list, nil
}
