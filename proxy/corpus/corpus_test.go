package corpus

import (
	"fmt"
	"maps"
	"slices"
	"sync"
	"testing"

	"github.com/quorate/quorate/test/testenv"
)

// rigCache shares one Proxy among the cases that need the same configuration.
type rigCache struct {
	t    *testing.T
	list map[string]*rig
}

func (r *rigCache) rigFor(c *testCase, contexts ...string) *rig {
	key := ""
	for _, k := range slices.Sorted(maps.Keys(c.Words)) {
		if k != "later" && k != "alone" && k != "once" {
			key += k + "=" + c.Words[k] + " "
		}
	}
	if r.list[key] == nil {
		r.list[key] = startRig(r.t, c.Words, contexts...)
	}
	return r.list[key]
}

// runCase runs one conversation.
func (r *rig) runCase(c *testCase, first int, pause func()) (err error) {
	k, err := r.dial()
	if err != nil {
		return err
	}
	defer func() {
		if again := k.finish(); err == nil {
			err = again
		}
	}()
	return k.run(c, first, pause)
}

// checkNextClient verifies that a client that connects after a test case receives its own response.
func (r *rig) checkNextClient() error {
	k, err := r.dial()
	if err != nil {
		return err
	}
	if err = k.send(marker); err == nil {
		err = k.checkMarker()
	}
	if again := k.finish(); err == nil {
		err = again
	}
	if err != nil {
		return fmt.Errorf("the next client: %w", err)
	}
	return nil
}

// Each request is sent in the same packet as the marker request that follows it. The cases run
// concurrently on a shared Proxy, so that any misrouted byte reaches another case's client and
// fails that case.
func TestRequestsAreRefusedOrCanonical(t *testing.T) {
	requireLinux(t)
	for _, name := range []string{"framing", "heads"} {
		t.Run(name, func(t *testing.T) {
			all := &rigCache{t, map[string]*rig{}}
			t.Run("all", func(t *testing.T) {
				for _, c := range readFile(t, name) {
					r := all.rigFor(c, "/")
					t.Run(c.Name, func(t *testing.T) {
						t.Parallel()
						if err := r.runCase(c, 0, nil); err != nil {
							t.Errorf("%s\n%v", c.Place, err)
						}
					})
				}
			})
			for _, r := range all.list {
				if err := r.checkNextClient(); err != nil {
					t.Error(err)
				}
				r.stop()
			}
		})
	}
}

// Each request is split into two packets at every byte, or at every 13th with -short or -race.
func TestRequestsSplitAtEveryByte(t *testing.T) {
	testenv.SkipIfShort(t)
	requireLinux(t)
	step := 1
	if testing.Short() || testenv.Race {
		step = 13
	}
	for _, name := range []string{"framing", "heads"} {
		t.Run(name, func(t *testing.T) {
			all := &rigCache{t, map[string]*rig{}}
			for i, c := range readFile(t, name) {
				if c.isSinglePacket() {
					runSplit(t, all.rigFor(c, "/"), c, 1+i%step, step)
				}
			}
			for _, r := range all.list {
				r.stop()
			}
		})
	}
}

// runSplit runs a case concurrently for every split position. It sends all first packets, completes
// another client's request, and then sends the second packets.
func runSplit(t *testing.T, r *rig, c *testCase, from, step int) {
	text := c.Steps[0].Text
	var places []int
	for at := from; at < len(text); at += step {
		if len(text) > 2000 && at > 200 && at < len(text)-200 {
			at += 499 // in the middle of a long request, try only about every 500th position
		}
		if at < len(text) {
			places = append(places, at)
		}
	}
	for chunk := range slices.Chunk(places, 256) {
		var (
			sent, done sync.WaitGroup
			both       = make(chan struct{})
			failed     = make([]error, len(chunk))
		)
		sent.Add(len(chunk))
		for i, at := range chunk {
			done.Go(func() {
				arrived := sync.OnceFunc(sent.Done)
				defer arrived()
				failed[i] = r.runCase(c, at, func() { arrived(); <-both })
			})
		}
		sent.Wait()
		err := r.checkNextClient()
		close(both)
		done.Wait()
		if err != nil {
			t.Errorf("%s: %s, cut: %v", c.Place, c.Name, err)
		}
		told := 0
		for i, err := range failed {
			if err != nil {
				if told++; told <= 2 {
					t.Errorf("%s: %s, cut at byte %d, behind %s\n%v", c.Place, c.Name, chunk[i], escape(text[:chunk[i]]), err)
				}
			}
		}
		if told > 2 {
			t.Errorf("%s: %s: as bad at %d other places", c.Place, c.Name, told-2)
		}
	}
}

// Each multi-step case has its own Proxy, so that the reuse of worker connections is predictable.
func TestMultiStepConversations(t *testing.T) {
	testenv.SkipIfShort(t)
	requireLinux(t)
	for _, name := range []string{"connections", "responses"} {
		t.Run(name, func(t *testing.T) {
			for _, c := range readFile(t, name) {
				t.Run(c.Name, func(t *testing.T) {
					t.Parallel()
					r := startRig(t, c.Words, "/")
					if err := r.runCase(c, 0, nil); err != nil {
						t.Errorf("%s\n%v", c.Place, err)
					}
					if err := r.checkNextClient(); err != nil {
						t.Error(err)
					}
					r.stop()
				})
			}
		})
	}
}
