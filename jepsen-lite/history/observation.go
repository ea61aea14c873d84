package history

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/quorate/quorate/mcmp/client"
)

// Registration is what a replica tells of one worker.
type Registration struct {
	Address  string // host:port
	Load     int
	Contexts []string // "/shop ENABLED", in order
}

// Unregistered is what a Look saw if the worker was not listed.
const Unregistered = "nothing"

// String is Saw of a Look: "127.0.0.1:8080 load 100, /shop ENABLED".
func (r *Registration) String() string {
	if r == nil {
		return Unregistered
	}
	return strings.Join(append([]string{fmt.Sprintf("%s load %d", r.Address, r.Load)}, r.Contexts...), ", ")
}

// ParseRegistration reads Saw of a Look. For Unregistered it returns nil.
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

// Looks makes a Look of an answer to INFO for each of the workers. o has what is the same for all:
// Who, Via, Began, Ended and Outcome. The Outcome of an answer with the header Age is Unknown: such
// an answer may be out of date.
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
