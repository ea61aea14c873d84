package fsm

import "github.com/quorate/quorate/fsm/internal/canonical"

// This file defines the encoding of records, for both the hash and snapshots. Add a new field at
// the end of its record, under a new schema version, and never remove a field. A new field must be
// encoded only once the state has that version, because until then replicas with an older binary
// must be able to read the snapshots and compute the same hashes.

func (c *cluster) write(w *canonical.Writer) {
	w.Array(4)
	w.Str(c.ID)
	w.Int(int64(c.Schema))
	w.Int(c.NextNode)
	w.Int(c.NextBalancer)
}

func (c *cluster) read(r *canonical.Reader) {
	r.Array(4)
	c.ID = r.Str()
	c.Schema = uint16(r.BoundedInt(1<<16 - 1))
	c.NextNode = r.Int()
	c.NextBalancer = r.Int()
}

func (h *Hold) write(w *canonical.Writer) {
	if *h == (Hold{}) {
		w.Null()
		return
	}
	optional := 0 // the optional elements are written up to the last one that is set
	switch {
	case h.Idle != 0:
		optional = 4
	case h.hidden != (loss{}):
		optional = 3
	case h.owner != ownerUnrecorded:
		optional = 2
	case h.All:
		optional = 1
	}
	w.Array(4 + optional)
	w.Int(int64(h.Mode))
	w.Str(h.By)
	w.Str(h.Reason)
	w.Int(h.Since)
	if optional > 0 {
		w.Bool(h.All)
	}
	if optional > 1 {
		w.Int(int64(h.owner))
	}
	if optional > 2 {
		h.hidden.write(w)
	}
	if optional > 3 {
		w.Int(h.Idle)
	}
}

func (h *Hold) read(r *canonical.Reader) {
	if r.SkipNil() {
		return
	}
	optional := r.ArrayWithUpTo(4, 4)
	h.Mode = HoldMode(r.BoundedInt(int64(HoldAll)))
	h.By = r.Str()
	h.Reason = r.Str()
	h.Since = r.Int()
	h.All = optional > 0 && r.Bool()
	if optional > 1 {
		h.owner = holdOwner(r.BoundedInt(int64(ownerTeam)))
	}
	if optional > 2 {
		h.hidden.read(r)
	}
	if optional > 3 {
		h.Idle = r.Int()
	}
}

func (l *loss) write(w *canonical.Writer) {
	w.Array(3)
	w.Bool(l.isRollback)
	w.Int(int64(l.mode))
	w.Int(l.since)
}

func (l *loss) read(r *canonical.Reader) {
	r.Array(3)
	l.isRollback = r.Bool()
	l.mode = HoldMode(r.BoundedInt(int64(HoldAll)))
	l.since = r.Int()
}

const nodeConfigFields = 18 // without the optional ones

func (c *NodeConfig) write(w *canonical.Writer) {
	optional := 0 // the optional elements are written up to the last one that is set
	switch {
	case c.Unlisted:
		optional = 4
	case c.Zone != "":
		optional = 3
	case c.KeepsBalancer:
		optional = 2
	case c.Fixed:
		optional = 1
	}
	w.Array(nodeConfigFields + optional)
	w.Str(c.Balancer)
	w.Str(c.Domain)
	w.Str(c.Type)
	w.Str(c.Host)
	w.Int(int64(c.Port))
	w.Int(c.Ping)
	w.Int(c.Timeout)
	w.Int(c.TTL)
	w.Int(int64(c.Smax))
	w.Int(int64(c.FlushPackets))
	w.Int(c.FlushWait)
	w.Bool(c.Sticky)
	w.Bool(c.StickyForce)
	w.Bool(c.StickyDrop)
	w.Str(c.Cookie)
	w.Str(c.PathParam)
	w.Int(int64(c.WaitWorker))
	w.Int(int64(c.MaxAttempts))
	if optional > 0 {
		w.Bool(c.Fixed)
	}
	if optional > 1 {
		w.Bool(c.KeepsBalancer)
	}
	if optional > 2 {
		w.Str(c.Zone)
	}
	if optional > 3 {
		w.Bool(c.Unlisted)
	}
}

func (c *NodeConfig) read(r *canonical.Reader) {
	optional := r.ArrayWithUpTo(nodeConfigFields, 4)
	c.Balancer = r.InternedStr()
	c.Domain = r.InternedStr()
	c.Type = r.InternedStr()
	c.Host = r.InternedStr()
	c.Port = int(r.Int())
	c.Ping = r.Int()
	c.Timeout = r.Int()
	c.TTL = r.Int()
	c.Smax = int(r.Int())
	c.FlushPackets = int(r.Int())
	c.FlushWait = r.Int()
	c.Sticky = r.Bool()
	c.StickyForce = r.Bool()
	c.StickyDrop = r.Bool()
	c.Cookie = r.InternedStr()
	c.PathParam = r.InternedStr()
	c.WaitWorker = int(r.Int())
	c.MaxAttempts = int(r.Int())
	c.Fixed = optional > 0 && r.Bool()
	c.KeepsBalancer = optional > 1 && r.Bool()
	if optional > 2 {
		c.Zone = r.InternedStr()
	}
	c.Unlisted = optional > 3 && r.Bool()
}

func (n *Node) write(w *canonical.Writer, version uint16) {
	optional := 0 // the optional elements are written up to the last one that is set
	switch {
	case n.registered != nil:
		optional = 4
	case n.former != nil:
		optional = 3
	case len(n.sessionHosts) > 0:
		optional = 2
	case len(n.Missing) > 0:
		optional = 1
	}
	w.Array(14 + optional)
	w.Int(n.Number)
	w.Str(string(n.Route))
	n.Config.write(w)
	w.Int(int64(n.Load))
	w.Bool(n.New)
	w.Int(n.Removed)
	w.Bool(n.Resync)
	n.Hold.write(w)
	w.Array(len(n.VHosts))
	for i := range n.VHosts {
		n.VHosts[i].write(w)
	}
	w.Array(len(n.Linger))
	for i := range n.Linger {
		l := &n.Linger[i]
		l.write(w, version >= 2 && i > 0 && l.SameAliases(&n.Linger[i-1]))
	}
	w.Str(n.Source)
	w.Str(n.Replica)
	w.Int(n.Since)
	w.Int(n.Modified)
	if optional > 0 {
		w.Array(len(n.Missing))
		for i := range n.Missing {
			n.Missing[i].write(w)
		}
	}
	if optional > 1 {
		canonical.WriteStrings(w, n.sessionHosts)
	}
	switch optional {
	case 3:
		n.former.write(w)
	case 4:
		w.Null() // the worker of a declared site has no former one
		n.registered.write(w)
	}
}

func (n *Node) read(r *canonical.Reader) {
	optional := r.ArrayWithUpTo(14, 4)
	n.Number = r.Int()
	n.Route = JVMRoute(r.Str())
	n.Config.read(r)
	n.Load = int(r.Int())
	n.New = r.Bool()
	n.Removed = r.Int()
	n.Resync = r.Bool()
	n.Hold.read(r)
	n.VHosts = canonical.ReadList(r, func() (v VHost) { v.read(r); return })
	var before []string
	n.Linger = canonical.ReadList(r, func() (l Linger) {
		l.read(r, before)
		before = l.Aliases
		return
	})
	n.Source = r.InternedStr()
	n.Replica = r.InternedStr()
	n.Since = r.Int()
	n.Modified = r.Int()
	if optional > 0 {
		n.Missing = canonical.ReadList(r, func() (m Missing) { m.read(r); return })
	}
	if optional > 1 {
		n.sessionHosts = canonical.ReadStrings[string](r)
	}
	if optional > 2 && !r.SkipNil() {
		n.former = readFormerSite(r)
	}
	if optional > 3 {
		n.registered = readRegistration(r)
	}
}

func (m *Missing) write(w *canonical.Writer) {
	w.Array(4)
	w.Str(m.Alias)
	w.Str(string(m.Context))
	w.Int(int64(m.Limit))
	w.Int(m.Since)
}

func (m *Missing) read(r *canonical.Reader) {
	r.Array(4)
	m.Alias = r.Str()
	m.Context = Path(r.Str())
	m.Limit = Limit(r.BoundedInt(255))
	m.Since = r.Int()
}

func (v *VHost) write(w *canonical.Writer) {
	w.ArrayWithOptional(3, v.Partial)
	w.Int(int64(v.ID))
	canonical.WriteStrings(w, v.Aliases)
	w.Array(len(v.Contexts))
	for i := range v.Contexts {
		v.Contexts[i].write(w)
	}
	if v.Partial {
		w.Bool(true)
	}
}

func (v *VHost) read(r *canonical.Reader) {
	more := r.ArrayWithOptional(3)
	v.ID = int(r.Int())
	v.Aliases = canonical.ReadStrings[string](r)
	v.Contexts = canonical.ReadList(r, func() (c Context) { c.read(r); return })
	if more {
		v.Partial = r.Bool()
	}
}

func (c *Context) write(w *canonical.Writer) {
	optional := 0
	switch {
	case c.NotLive != HoldNone:
		optional = 3
	case c.Unconfirmed != 0:
		optional = 2
	case c.Ramp != Ramp{}:
		optional = 1
	}
	w.Array(3 + optional)
	w.Str(string(c.Path))
	w.Int(int64(c.Status))
	c.Hold.write(w)
	if optional > 0 {
		c.Ramp.write(w)
	}
	if optional > 1 {
		w.Int(c.Unconfirmed)
	}
	if optional > 2 {
		w.Int(int64(c.NotLive))
	}
}

func (c *Context) read(r *canonical.Reader) {
	optional := r.ArrayWithUpTo(3, 3)
	c.Path = Path(r.InternedStr())
	c.Status = Status(r.BoundedInt(int64(Stopped)))
	c.Hold.read(r)
	if optional > 0 {
		c.Ramp.read(r)
	}
	if optional > 1 {
		c.Unconfirmed = r.Int()
	}
	if optional > 2 {
		c.NotLive = HoldMode(r.BoundedInt(int64(HoldAll)))
	}
}

// write encodes l. If the same argument is true, l has the aliases of the preceding lingering
// context, and nil is written in their place. This avoids repeating a worker's thousands of aliases
// for each of its thousands of contexts.
func (l *Linger) write(w *canonical.Writer, same bool) {
	w.Array(3)
	if same {
		w.Null()
	} else {
		canonical.WriteStrings(w, l.Aliases)
	}
	w.Str(string(l.Path))
	w.Int(l.Until)
}

func (l *Linger) read(r *canonical.Reader, before []string) {
	r.Array(3)
	if l.Aliases = before; !r.SkipNil() {
		l.Aliases = canonical.ReadStrings[string](r)
	}
	l.Path = Path(r.Str())
	l.Until = r.Int()
}

func (b *Balancer) write(w *canonical.Writer) {
	w.Array(9)
	w.Str(b.Name)
	w.Int(b.Number)
	w.Bool(b.Sticky)
	w.Bool(b.StickyForce)
	w.Bool(b.StickyDrop)
	w.Str(b.Cookie)
	w.Str(b.PathParam)
	w.Int(int64(b.WaitWorker))
	w.Int(int64(b.MaxAttempts))
}

func (b *Balancer) read(r *canonical.Reader) {
	r.Array(9)
	b.Name = r.Str()
	b.Number = r.Int()
	b.Sticky = r.Bool()
	b.StickyForce = r.Bool()
	b.StickyDrop = r.Bool()
	b.Cookie = r.Str()
	b.PathParam = r.Str()
	b.WaitWorker = int(r.Int())
	b.MaxAttempts = int(r.Int())
}

func (i *Intent) write(w *canonical.Writer) {
	optional := 0 // the optional elements are written up to the last one that is set
	switch {
	case i.balancer != "":
		optional = 3
	case i.Placement != Placement{}:
		optional = 2
	case i.Weight != Weight{}:
		optional = 1
	}
	w.Array(4 + optional)
	w.Str(string(i.Route))
	i.Hold.write(w)
	w.Array(len(i.Contexts))
	for k := range i.Contexts {
		c := &i.Contexts[k]
		w.Array(3)
		w.Str(c.Alias)
		w.Str(string(c.Path))
		c.Hold.write(w)
	}
	w.Int(i.Left)
	if optional > 0 {
		i.Weight.write(w)
	}
	if optional > 1 {
		i.Placement.write(w)
	}
	if optional > 2 {
		w.Str(i.balancer)
	}
}

func (i *Intent) read(r *canonical.Reader) {
	optional := r.ArrayWithUpTo(4, 3)
	i.Route = JVMRoute(r.Str())
	i.Hold.read(r)
	i.Contexts = canonical.ReadList(r, func() (c ContextHold) {
		r.Array(3)
		c.Alias = r.Str()
		c.Path = Path(r.InternedStr())
		c.Hold.read(r)
		return
	})
	i.Left = r.Int()
	if optional > 0 {
		i.Weight.read(r)
	}
	if optional > 1 {
		i.Placement.read(r)
	}
	if optional > 2 {
		i.balancer = r.InternedStr()
	}
}

func writeApps(list []AppHold) func(*canonical.Writer) {
	return func(w *canonical.Writer) {
		w.Array(len(list))
		for i := range list {
			h := &list[i]
			w.ArrayWithOptional(4, h.otherNames != "")
			w.Str(h.Alias)
			w.Str(string(h.Path))
			h.Hold.write(w)
			w.Str(h.Page)
			if h.otherNames != "" {
				w.Str(h.otherNames)
			}
		}
	}
}

func readApps(list *[]AppHold, r *canonical.Reader) {
	*list = canonical.ReadList(r, func() (h AppHold) {
		hasNames := r.ArrayWithOptional(4)
		h.Alias = r.Str()
		h.Path = Path(r.Str())
		h.Hold.read(r)
		h.Page = r.Str()
		if hasNames {
			h.otherNames = r.Str()
		}
		return
	})
}

func (m *domainTombstone) write(w *canonical.Writer) {
	optional := 0 // the optional elements are written up to the last one that is set
	switch {
	case m.former != nil:
		optional = 3
	case m.Placement != Placement{}:
		optional = 2
	case m.Balancer != "":
		optional = 1
	}
	w.Array(3 + optional)
	w.Str(string(m.Route))
	w.Str(m.Domain)
	w.Int(m.Since)
	if optional > 0 {
		w.Array(2)
		w.Str(m.Balancer)
		w.Int(m.BalancerNumber)
	}
	if optional > 1 {
		m.Placement.write(w)
	}
	if optional > 2 {
		m.former.write(w)
	}
}

func (m *domainTombstone) read(r *canonical.Reader) {
	optional := r.ArrayWithUpTo(3, 3)
	m.Route = JVMRoute(r.Str())
	m.Domain = r.Str()
	m.Since = r.Int()
	if optional > 0 {
		r.Array(2)
		m.Balancer, m.BalancerNumber = r.Str(), r.Int()
	}
	if optional > 1 {
		m.Placement.read(r)
	}
	if optional > 2 {
		m.former = readFormerSite(r)
	}
}

func (o *outcome) write(w *canonical.Writer) {
	w.Array(4)
	w.ID(o.ID)
	w.Int(int64(o.Code))
	w.Str(o.Mess)
	w.Int(o.Time)
}

func (o *outcome) read(r *canonical.Reader) {
	r.Array(4)
	r.Bytes(o.ID[:])
	o.Code = Code(r.BoundedInt(int64(Mem)))
	o.Mess = r.Str()
	o.Time = r.Int()
}
