// Package drainclient describes the clients that keep a drain waiting.
package drainclient

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/textfmt"
)

// A Client has recently sent a request to a draining worker, or has streams open to it.
type Client struct {
	Address   string  `json:"address"`              // the IP address of the client
	UserAgent string  `json:"user_agent,omitempty"` // its `User-Agent` header
	Idle      float64 `json:"idle"`                 // seconds since its last request started; 0 with streams
	Streams   int     `json:"streams,omitempty"`    // the number of its open WebSockets and event streams
}

// String returns a phrase such as "10.0.0.7 (check_http/2.3), 4s ago".
func (c Client) String() string {
	if c.Streams > 0 {
		return c.Address + ", " + textfmt.Plural(c.Streams, "open stream", "open streams")
	}
	name := c.Address
	if c.UserAgent != "" {
		name += " (" + textfmt.Plain(strings.ToValidUTF8(c.UserAgent, "?")) + ")"
	}
	return name + ", " + textfmt.Duration(time.Duration(c.Idle)*time.Second) + " ago"
}

// limit is the maximum length of the result of Top.
const limit = 5

// Top merges the duplicates in a list, and returns the clients that delay a drain the longest.
func Top(list []Client) []Client {
	merged := map[[2]string]Client{}
	for _, c := range list {
		key := [2]string{c.Address, c.UserAgent}
		if old, ok := merged[key]; ok {
			c.Idle, c.Streams = min(c.Idle, old.Idle), c.Streams+old.Streams
		}
		merged[key] = c
	}
	top := slices.SortedFunc(maps.Values(merged), func(a, b Client) int {
		return cmp.Or(cmp.Compare(b.Streams, a.Streams), cmp.Compare(a.Idle, b.Idle), cmp.Compare(a.Address, b.Address))
	})
	return top[:min(len(top), limit)]
}
