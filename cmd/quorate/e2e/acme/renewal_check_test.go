//go:build check

package acme

import (
	"context"
	"errors"
	"math/rand/v2"
	"net/http"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/syncutil"
	"github.com/quorate/quorate/test/acmecluster"
	"github.com/quorate/quorate/test/acmetest"
	"github.com/quorate/quorate/test/testenv"
)

// The leader is killed at random times, and at random requests of its orders. Clients verify every
// certificate, so an expired one fails the handshake.
//
// Each order is interrupted at most once. A kill can fail the CA's validation, and the backoff after two
// such failures is longer than the 20 seconds that remain of a one-minute certificate.
func TestCheckACMERenewsWhileLeadersAreKilled(t *testing.T) {
	ca := acmetest.Start(t, acmetest.Options{Validity: time.Minute})
	c := acmecluster.Start(t, ca, 3, acmecluster.Settings(ca)...)
	c.AwaitCertificate(nil)
	minutes := testenv.IfShort(2, 10)
	ctx, cancel := context.WithTimeout(t.Context(), time.Duration(minutes)*time.Minute)
	var clients sync.WaitGroup
	defer clients.Wait()
	defer cancel()

	var handshakes atomic.Int64
	var serials sync.Map
	var killings [3]atomic.Int64 // odd while the replica is being killed
	for i := range c.Replicas {
		clients.Go(func() {
			for syncutil.Sleep(ctx, 50*time.Millisecond) == nil {
				before := killings[i].Load()
				cert, err := c.Served(i)
				if err == nil {
					handshakes.Add(1)
					serials.Store(cert.SerialNumber.String(), true)
				} else if before%2 == 0 && before == killings[i].Load() && !errors.Is(err, syscall.ECONNREFUSED) {
					t.Errorf("%s at %s: %v", c.Replicas[i].Name, time.Now().Format(time.TimeOnly), err)
				}
			}
		})
	}

	duringOrder := make(chan struct{})
	var hasInterrupted atomic.Bool // the first order is always interrupted
	ca.Intercept(func(_ http.ResponseWriter, r *http.Request) bool {
		if r.Method == http.MethodPost && (!hasInterrupted.Load() || rand.N(10) == 0) {
			select {
			case duringOrder <- struct{}{}:
				hasInterrupted.Store(true)
			default: // the previous victim is still restarting, or this order has been interrupted
			}
		}
		return false
	})
	kills, killsDuringOrders := 0, 0
	for ctx.Err() == nil {
		i := c.LeaderIndex()
		isDuringOrder := false
		select {
		case <-ctx.Done():
			continue
		case <-duringOrder:
			isDuringOrder = true
			killsDuringOrders++
		case <-time.After(5*time.Second + rand.N(35*time.Second)):
		}
		killings[i].Add(1)
		c.KillReplica(i)
		killings[i].Add(1)
		kills++
		current, err := c.Served((i + 1) % len(c.Replicas))
		c.Must(err)
		c.StartReplica(i)
		c.AwaitHealthy(0, 1, 2)
		if isDuringOrder {
			c.AwaitCertificate(current)
		}
	}
	clients.Wait()
	certificates := 0
	for range serials.Range {
		certificates++
	}
	extra := int(ca.Orders.Load()) - certificates
	t.Logf("figure: %d handshakes, %d certificates, %d extra orders, %d leaders killed (%d during orders)", handshakes.Load(), certificates, extra, kills, killsDuringOrders)
	if extra > kills || killsDuringOrders == 0 || certificates < minutes {
		t.Error("want at most one extra order per kill, a kill during an order, and at least one certificate a minute")
	}
}
