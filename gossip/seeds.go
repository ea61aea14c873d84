package gossip

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net"
	"net/netip"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"
)

// errSecret: the seed answers, but with another key.
var errSecret = errors.New("refused: cluster secret mismatch")

const (
	firstRejoin = 500 * time.Millisecond
	lastRejoin  = 10 * time.Second
)

// seeds joins the configured names for ever, also after it has succeeded. That heals a partition
// in which both sides think that the other one is dead.
type seeds struct {
	self func() string
	log  *slog.Logger
	list []*seed
}

// seed is one entry of Config.Join.
type seed struct {
	addr string

	mu  sync.Mutex
	err error // why the last try failed; nil before the first
}

// SilentSeed is an entry of Config.Join at which no replica answers.
type SilentSeed struct {
	Addr string // as in Config.Join
	Why  string // "connection refused"
}

// silent lists the seeds whose last try failed.
func (s *seeds) silent() (all []SilentSeed) {
	for _, x := range s.list {
		x.mu.Lock()
		if x.err != nil {
			// memberlist puts what it tried before the cause, each with a colon.
			why := x.err.Error()
			all = append(all, SilentSeed{Addr: x.addr, Why: strings.TrimSpace(why[strings.LastIndex(why, ": ")+1:])})
		}
		x.mu.Unlock()
	}
	return all
}

func newSeeds(addrs []string, self func() string, log *slog.Logger) *seeds {
	s := &seeds{self: self, log: log}
	for _, addr := range addrs {
		s.list = append(s.list, &seed{addr: addr})
	}
	return s
}

func (s *seeds) run(ctx context.Context, list *memberlist.Memberlist) {
	for pause := firstRejoin; ctx.Err() == nil; pause = min(2*pause, lastRejoin) {
		var round sync.WaitGroup
		for _, x := range s.list {
			round.Go(func() { s.note(x, s.join(ctx, list, x.addr)) })
		}
		round.Wait()
		// The pauses are random, so that replicas that were started together do not always ask at
		// the same time.
		select {
		case <-ctx.Done():
		case <-time.After(pause/2 + rand.N(pause/2)):
		}
	}
}

// note keeps the outcome, and logs it if it differs from the last one.
func (s *seeds) note(x *seed, err error) {
	x.mu.Lock()
	defer x.mu.Unlock()
	switch {
	case errors.Is(err, errSecret) && !errors.Is(x.err, errSecret):
		s.log.Warn("seed refused", "seed", x.addr, "error", err)
	case err != nil && x.err == nil:
		s.log.Debug("seed unreachable", "seed", x.addr, "error", err)
	}
	x.err = err
}

// join tries all addresses of one seed except this replica's own. One that answers is enough.
func (s *seeds) join(ctx context.Context, list *memberlist.Memberlist, seed string) error {
	host, text, err := net.SplitHostPort(seed)
	if err != nil {
		return fmt.Errorf("join %s: %w", seed, err)
	}
	port, err := strconv.ParseUint(text, 10, 16)
	if err != nil {
		return fmt.Errorf("join %s: port %s must be a number up to 65535", seed, text)
	}
	ips, err := resolve(ctx, host)
	if err != nil {
		return fmt.Errorf("join %s: %w", seed, err)
	}
	var refused error
	joined := false
	for _, ip := range ips {
		addr := netip.AddrPortFrom(ip, uint16(port)).String()
		if addr == s.self() {
			joined = true
			continue
		}
		if _, err := list.Join([]string{addr}); err != nil {
			// memberlist gives causes only as text. The seed with another key has answered, but
			// its answer cannot be decrypted.
			if strings.Contains(err.Error(), "no installed keys could decrypt") {
				err = errSecret
			}
			if refused == nil || errors.Is(err, errSecret) {
				refused = fmt.Errorf("join %s: %w", seedText(seed, addr), err)
			}
			continue
		}
		joined = true
	}
	switch {
	case joined:
		return nil
	case refused == nil:
		return fmt.Errorf("join %s: %w", seed, errNoAddress)
	}
	return refused
}

// seedText names a seed, and the address that was tried if it is another text.
func seedText(seed, addr string) string {
	if seed == addr {
		return seed
	}
	return seed + " (" + addr + ")"
}
