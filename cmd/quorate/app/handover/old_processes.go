package handover

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/quorate/quorate/internal/overload"
	"github.com/quorate/quorate/proxy"
	"github.com/quorate/quorate/proxy/route"
)

// An OldProcess is a replaced process, as its last message has described it. After a failed restart, one
// process can have several of these, and can itself be among them.
type OldProcess struct {
	Offer
	InFlight []route.Use     `json:"in_flight"`
	Clients  *proxy.Clients  `json:"clients"` // nil for a process of 0.9.0
	Slots    overload.Holder `json:"slots"`
	Unread   []byte          `json:"unread,omitempty"` // what its previous successor has read of its next message

	link *Link
}

// An Offer is the link to an old process that a successor receives when it starts. It uses the link only after TakeOver.
type Offer struct {
	ID  int `json:"id"` // identifies the process between the offer and TakeOver
	PID int `json:"pid"`

	conn net.Conn
}

// AllClients returns the process's clients. Of a process of 0.9.0, only the requests are known.
func (p *OldProcess) AllClients() (c proxy.Clients) {
	if p.Clients != nil {
		return *p.Clients
	}
	for _, use := range p.InFlight {
		c.Requests += use.Requests
	}
	return c
}

func (p *OldProcess) update(m *Message) {
	p.InFlight = *m.InFlight
	if m.Report != nil {
		p.Clients = &m.Report.Clients
		p.Slots.Holdings = m.Report.Slots
	}
}

// OldProcesses holds the links to the processes that this one has replaced or adopted. It is safe for concurrent use.
type OldProcesses struct {
	// OnChange is called after each report and exit. It must pass the processes' Slots to
	// overload.Applications.Inherit, and must not call a method of OldProcesses.
	OnChange func([]*OldProcess)
	// OnMessage is called for each message, after OnChange.
	OnMessage func(Message)

	followers sync.WaitGroup

	mu          sync.Mutex
	list        []*OldProcess // the oldest comes first
	isReleasing bool          // a link that ends stays in the list
}

// Inherit starts to follow the predecessor, which has sent the message with Start. The returned channel is
// closed when the predecessor's last message has been handled.
func (o *OldProcesses) Inherit(from *Predecessor, start Message) (ended <-chan struct{}) {
	p := &OldProcess{PID: from.PID, InFlight: start.Start.InFlight, link: from.Link}
	if start.InFlight != nil {
		p.update(&start)
	}
	o.change(func() { o.list = append(o.list, p) })
	o.OnMessage(start)
	done := make(chan struct{})
	o.followers.Go(func() {
		defer close(done)
		o.follow(p, from)
	})
	return done
}

// maxSilence is how long an old process keeps its slots without a report. A frozen process would otherwise
// block an application indefinitely, although the workers have long finished its requests.
const maxSilence = 2 * time.Second

var errSilent = errors.New("the process sends no reports")

// follow handles the messages of p until its link ends. from is nil unless p is the predecessor.
func (o *OldProcesses) follow(p *OldProcess, from *Predecessor) {
	for {
		ctx, cancel := context.WithTimeoutCause(context.Background(), maxSilence, errSilent)
		m, err := p.link.Receive(ctx)
		cancel()
		if err == errSilent {
			o.change(func() { p.Slots.Holdings = nil })
			continue
		} else if err != nil {
			break
		}
		if m.InFlight != nil {
			o.change(func() {
				p.update(&m)
				if m.TakeOver != nil && from != nil { // its reports no longer include the older processes
					o.adopt(from.takeOffers(), m.TakeOver.OldProcesses)
				}
			})
		}
		o.OnMessage(m)
	}
	p.link.Close()
	o.change(func() {
		if !o.isReleasing {
			o.list = slices.DeleteFunc(o.list, func(other *OldProcess) bool { return other == p })
		}
		if from != nil { // there are offers left if it was killed before TakeOver
			o.adopt(from.takeOffers(), nil)
		}
	})
}

// adopt starts to follow the offered processes. One that is not described has usually exited. o.mu must be held.
func (o *OldProcesses) adopt(offers []Offer, described []OldProcess) {
	for _, offer := range slices.Backward(offers) {
		if o.isReleasing {
			offer.conn.Close()
			continue
		}
		p := &OldProcess{Offer: offer}
		if i := slices.IndexFunc(described, func(d OldProcess) bool { return d.ID == offer.ID }); i >= 0 {
			*p = described[i]
		}
		p.link = newLink(offer.conn, p.Unread)
		o.list = slices.Insert(o.list, 0, p)
		o.followers.Go(func() { o.follow(p, nil) })
	}
}

// change calls f and OnChange with o.mu held, and sends the approvals.
func (o *OldProcesses) change(f func()) {
	o.mu.Lock()
	defer o.mu.Unlock()
	f()
	o.OnChange(o.list)
	for _, p := range o.list {
		if len(p.Slots.Approved) > 0 {
			p.link.Send(Message{Approved: p.Slots.Approved})
		}
	}
}

// offer returns the offers for a successor, and a file for the link of each.
func (o *OldProcesses) offer() (offers []Offer, files []*os.File, err error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for i, p := range o.list {
		p.ID = i
		file, err := duplicate(p.link.conn.(syscall.Conn))
		if errors.Is(err, net.ErrClosed) { // it has just exited
			continue
		} else if err != nil {
			closeFiles(files)
			return nil, nil, fmt.Errorf("link to the old process %d: %w", p.PID, err)
		}
		offers, files = append(offers, Offer{ID: p.ID, PID: p.PID}), append(files, file)
	}
	return offers, files, nil
}

// Release stops using the links, and returns what a successor needs to adopt the processes. Without such a
// successor, the processes take it as the order to stop.
func (o *OldProcesses) Release() (released []OldProcess) {
	o.mu.Lock()
	o.isReleasing = true
	for _, p := range o.list {
		p.link.conn.SetReadDeadline(time.Now())
	}
	o.mu.Unlock()
	o.followers.Wait()
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, p := range o.list {
		<-p.link.Ended()
		p.Unread = p.link.unread
		released = append(released, *p)
	}
	o.list = nil
	if len(released) > 0 {
		o.OnChange(nil)
	}
	return released
}

// List returns the processes, of which the oldest comes first.
func (o *OldProcesses) List() (list []OldProcess) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, p := range o.list {
		list = append(list, *p)
	}
	return list
}

// Send sends a message to all processes.
func (o *OldProcesses) Send(m Message) {
	for _, p := range o.List() {
		p.link.Send(m)
	}
}
