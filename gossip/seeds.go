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
	"github.com/quorate/quorate/internal/dnscache"
	"github.com/quorate/quorate/internal/syncutil"
)

// errSecret means that a seed responded but uses a different encryption key.
var errSecret = errors.New("refused: cluster secret mismatch")

const (
	minRejoinDelay = 500 * time.Millisecond
	maxRejoinDelay = 10 * time.Second
)

// A seedJoiner rejoins the configured seeds indefinitely, even after a successful join. This heals
// a network partition in which each side has declared the other dead.
type seedJoiner struct {
	self func() string
	log  *slog.Logger
	list []*seed
}

// seed is one entry of Config.Join.
type seed struct {
	addr string

	mu  sync.Mutex
	err error // error of the last attempt, if any
}

// A SilentSeed is an entry of Config.Join that could not be joined.
type SilentSeed struct {
	Addr string // as in Config.Join
	Why  string // cause of the failure, for example "connection refused"
}

// failedSeeds returns the seeds whose last join attempt failed.
func (s *seedJoiner) failedSeeds() (all []SilentSeed) {
	for _, x := range s.list {
		x.mu.Lock()
		if x.err != nil {
			// Keep only the root cause, which follows the last colon in memberlist's error.
			why := x.err.Error()
			all = append(all, SilentSeed{Addr: x.addr, Why: strings.TrimSpace(why[strings.LastIndex(why, ": ")+1:])})
		}
		x.mu.Unlock()
	}
	return all
}

func newSeedJoiner(addrs []string, self func() string, log *slog.Logger) *seedJoiner {
	s := &seedJoiner{self: self, log: log}
	for _, addr := range addrs {
		s.list = append(s.list, &seed{addr: addr})
	}
	return s
}

func (s *seedJoiner) run(ctx context.Context, list *memberlist.Memberlist) {
	for pause := minRejoinDelay; ctx.Err() == nil; pause = min(2*pause, maxRejoinDelay) {
		var round sync.WaitGroup
		for _, x := range s.list {
			round.Go(func() { s.recordResult(x, s.joinSeed(ctx, list, x.addr)) })
		}
		round.Wait()
		// Add jitter, so that replicas that started together do not join in lockstep.
		_ = syncutil.Sleep(ctx, pause/2+rand.N(pause/2)) // the loop checks ctx
	}
}

// recordResult stores the result of a join attempt, and logs it if it is a new failure.
func (s *seedJoiner) recordResult(x *seed, err error) {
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

// joinSeed joins every address of a seed except this replica's own. It succeeds if any address
// responds.
func (s *seedJoiner) joinSeed(ctx context.Context, list *memberlist.Memberlist, seed string) error {
	host, text, err := net.SplitHostPort(seed)
	if err != nil {
		return fmt.Errorf("join %s: %w", seed, err)
	}
	port, err := strconv.ParseUint(text, 10, 16)
	if err != nil {
		return fmt.Errorf("join %s: port %s must be a number up to 65535", seed, text)
	}
	ips, err := resolveAll(ctx, host)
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
			// memberlist has no typed errors, so match the message. It means that the seed
			// responded with a different encryption key.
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
	if joined {
		refused = nil
	}
	dnscache.System.RecordDial(host, text, refused)
	return refused
}

// seedText returns the seed for an error message, followed by the resolved address if that differs.
func seedText(seed, addr string) string {
	if seed == addr {
		return seed
	}
	return seed + " (" + addr + ")"
}
