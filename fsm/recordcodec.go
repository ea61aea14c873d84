package fsm

// This file defines the encoding of records, for both the hash and snapshots. Add a new field at
// the end of its record, under a new schema version, and never remove a field. A new field must be
// encoded only once the state has that version, because until then replicas with an older binary
// must be able to read the snapshots and compute the same hashes.

func (c *cluster) write(w *writer) {
	w.array(4)
	w.str(c.ID)
	w.int(int64(c.Schema))
	w.int(c.NextNode)
	w.int(c.NextBalancer)
}

func (c *cluster) read(r *reader) {
	r.array(4)
	c.ID = r.str()
	c.Schema = uint16(r.boundedInt(1<<16 - 1))
	c.NextNode = r.int()
	c.NextBalancer = r.int()
}

func (h *Hold) write(w *writer) {
	if *h == (Hold{}) {
		w.null()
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
	w.array(4 + optional)
	w.int(int64(h.Mode))
	w.str(h.By)
	w.str(h.Reason)
	w.int(h.Since)
	if optional > 0 {
		w.bool(h.All)
	}
	if optional > 1 {
		w.int(int64(h.owner))
	}
	if optional > 2 {
		h.hidden.write(w)
	}
	if optional > 3 {
		w.int(h.Idle)
	}
}

func (h *Hold) read(r *reader) {
	if r.skipNil() {
		return
	}
	optional := r.arrayWithUpTo(4, 4)
	h.Mode = HoldMode(r.boundedInt(int64(HoldAll)))
	h.By = r.str()
	h.Reason = r.str()
	h.Since = r.int()
	h.All = optional > 0 && r.bool()
	if optional > 1 {
		h.owner = holdOwner(r.boundedInt(int64(ownerTeam)))
	}
	if optional > 2 {
		h.hidden.read(r)
	}
	if optional > 3 {
		h.Idle = r.int()
	}
}

func (l *loss) write(w *writer) {
	w.array(3)
	w.bool(l.isRollback)
	w.int(int64(l.mode))
	w.int(l.since)
}

func (l *loss) read(r *reader) {
	r.array(3)
	l.isRollback = r.bool()
	l.mode = HoldMode(r.boundedInt(int64(HoldAll)))
	l.since = r.int()
}

const nodeConfigFields = 18 // without the optional ones

func (c *NodeConfig) write(w *writer) {
	optional := 0 // the optional elements are written up to the last one that is set
	switch {
	case c.Zone != "":
		optional = 3
	case c.KeepsBalancer:
		optional = 2
	case c.Fixed:
		optional = 1
	}
	w.array(nodeConfigFields + optional)
	w.str(c.Balancer)
	w.str(c.Domain)
	w.str(c.Type)
	w.str(c.Host)
	w.int(int64(c.Port))
	w.int(c.Ping)
	w.int(c.Timeout)
	w.int(c.TTL)
	w.int(int64(c.Smax))
	w.int(int64(c.FlushPackets))
	w.int(c.FlushWait)
	w.bool(c.Sticky)
	w.bool(c.StickyForce)
	w.bool(c.StickyDrop)
	w.str(c.Cookie)
	w.str(c.PathParam)
	w.int(int64(c.WaitWorker))
	w.int(int64(c.MaxAttempts))
	if optional > 0 {
		w.bool(c.Fixed)
	}
	if optional > 1 {
		w.bool(c.KeepsBalancer)
	}
	if optional > 2 {
		w.str(c.Zone)
	}
}

func (c *NodeConfig) read(r *reader) {
	optional := r.arrayWithUpTo(nodeConfigFields, 3)
	c.Balancer = r.internedStr()
	c.Domain = r.internedStr()
	c.Type = r.internedStr()
	c.Host = r.internedStr()
	c.Port = int(r.int())
	c.Ping = r.int()
	c.Timeout = r.int()
	c.TTL = r.int()
	c.Smax = int(r.int())
	c.FlushPackets = int(r.int())
	c.FlushWait = r.int()
	c.Sticky = r.bool()
	c.StickyForce = r.bool()
	c.StickyDrop = r.bool()
	c.Cookie = r.internedStr()
	c.PathParam = r.internedStr()
	c.WaitWorker = int(r.int())
	c.MaxAttempts = int(r.int())
	c.Fixed = optional > 0 && r.bool()
	c.KeepsBalancer = optional > 1 && r.bool()
	if optional > 2 {
		c.Zone = r.internedStr()
	}
}

func (n *Node) write(w *writer, version uint16) {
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
	w.array(14 + optional)
	w.int(n.Number)
	w.str(string(n.Route))
	n.Config.write(w)
	w.int(int64(n.Load))
	w.bool(n.New)
	w.int(n.Removed)
	w.bool(n.Resync)
	n.Hold.write(w)
	w.array(len(n.VHosts))
	for i := range n.VHosts {
		n.VHosts[i].write(w)
	}
	w.array(len(n.Linger))
	for i := range n.Linger {
		l := &n.Linger[i]
		l.write(w, version >= 2 && i > 0 && l.SameAliases(&n.Linger[i-1]))
	}
	w.str(n.Source)
	w.str(n.Replica)
	w.int(n.Since)
	w.int(n.Modified)
	if optional > 0 {
		w.array(len(n.Missing))
		for i := range n.Missing {
			n.Missing[i].write(w)
		}
	}
	if optional > 1 {
		writeStrings(w, n.sessionHosts)
	}
	switch optional {
	case 3:
		n.former.write(w)
	case 4:
		w.null() // the worker of a declared site has no former one
		n.registered.write(w)
	}
}

func (n *Node) read(r *reader) {
	optional := r.arrayWithUpTo(14, 4)
	n.Number = r.int()
	n.Route = JVMRoute(r.str())
	n.Config.read(r)
	n.Load = int(r.int())
	n.New = r.bool()
	n.Removed = r.int()
	n.Resync = r.bool()
	n.Hold.read(r)
	n.VHosts = readList(r, func() (v VHost) { v.read(r); return })
	var before []string
	n.Linger = readList(r, func() (l Linger) {
		l.read(r, before)
		before = l.Aliases
		return
	})
	n.Source = r.internedStr()
	n.Replica = r.internedStr()
	n.Since = r.int()
	n.Modified = r.int()
	if optional > 0 {
		n.Missing = readList(r, func() (m Missing) { m.read(r); return })
	}
	if optional > 1 {
		n.sessionHosts = readStrings[string](r)
	}
	if optional > 2 && !r.skipNil() {
		n.former = readFormerSite(r)
	}
	if optional > 3 {
		n.registered = readRegistration(r)
	}
}

func (m *Missing) write(w *writer) {
	w.array(4)
	w.str(m.Alias)
	w.str(string(m.Context))
	w.int(int64(m.Limit))
	w.int(m.Since)
}

func (m *Missing) read(r *reader) {
	r.array(4)
	m.Alias = r.str()
	m.Context = Path(r.str())
	m.Limit = Limit(r.boundedInt(255))
	m.Since = r.int()
}

func (v *VHost) write(w *writer) {
	w.arrayWithOptional(3, v.Partial)
	w.int(int64(v.ID))
	writeStrings(w, v.Aliases)
	w.array(len(v.Contexts))
	for i := range v.Contexts {
		v.Contexts[i].write(w)
	}
	if v.Partial {
		w.bool(true)
	}
}

func (v *VHost) read(r *reader) {
	more := r.arrayWithOptional(3)
	v.ID = int(r.int())
	v.Aliases = readStrings[string](r)
	v.Contexts = readList(r, func() (c Context) { c.read(r); return })
	if more {
		v.Partial = r.bool()
	}
}

func (c *Context) write(w *writer) {
	optional := 0
	switch {
	case c.NotLive != HoldNone:
		optional = 3
	case c.Unconfirmed != 0:
		optional = 2
	case c.Ramp != Ramp{}:
		optional = 1
	}
	w.array(3 + optional)
	w.str(string(c.Path))
	w.int(int64(c.Status))
	c.Hold.write(w)
	if optional > 0 {
		c.Ramp.write(w)
	}
	if optional > 1 {
		w.int(c.Unconfirmed)
	}
	if optional > 2 {
		w.int(int64(c.NotLive))
	}
}

func (c *Context) read(r *reader) {
	optional := r.arrayWithUpTo(3, 3)
	c.Path = Path(r.internedStr())
	c.Status = Status(r.boundedInt(int64(Stopped)))
	c.Hold.read(r)
	if optional > 0 {
		c.Ramp.read(r)
	}
	if optional > 1 {
		c.Unconfirmed = r.int()
	}
	if optional > 2 {
		c.NotLive = HoldMode(r.boundedInt(int64(HoldAll)))
	}
}

// write encodes l. If the same argument is true, l has the aliases of the preceding lingering
// context, and nil is written in their place. This avoids repeating a worker's thousands of aliases
// for each of its thousands of contexts.
func (l *Linger) write(w *writer, same bool) {
	w.array(3)
	if same {
		w.null()
	} else {
		writeStrings(w, l.Aliases)
	}
	w.str(string(l.Path))
	w.int(l.Until)
}

func (l *Linger) read(r *reader, before []string) {
	r.array(3)
	if l.Aliases = before; !r.skipNil() {
		l.Aliases = readStrings[string](r)
	}
	l.Path = Path(r.str())
	l.Until = r.int()
}

func (b *Balancer) write(w *writer) {
	w.array(9)
	w.str(b.Name)
	w.int(b.Number)
	w.bool(b.Sticky)
	w.bool(b.StickyForce)
	w.bool(b.StickyDrop)
	w.str(b.Cookie)
	w.str(b.PathParam)
	w.int(int64(b.WaitWorker))
	w.int(int64(b.MaxAttempts))
}

func (b *Balancer) read(r *reader) {
	r.array(9)
	b.Name = r.str()
	b.Number = r.int()
	b.Sticky = r.bool()
	b.StickyForce = r.bool()
	b.StickyDrop = r.bool()
	b.Cookie = r.str()
	b.PathParam = r.str()
	b.WaitWorker = int(r.int())
	b.MaxAttempts = int(r.int())
}

func (i *Intent) write(w *writer) {
	optional := 0 // the optional elements are written up to the last one that is set
	switch {
	case i.balancer != "":
		optional = 3
	case i.Placement != Placement{}:
		optional = 2
	case i.Weight != Weight{}:
		optional = 1
	}
	w.array(4 + optional)
	w.str(string(i.Route))
	i.Hold.write(w)
	w.array(len(i.Contexts))
	for k := range i.Contexts {
		c := &i.Contexts[k]
		w.array(3)
		w.str(c.Alias)
		w.str(string(c.Path))
		c.Hold.write(w)
	}
	w.int(i.Left)
	if optional > 0 {
		i.Weight.write(w)
	}
	if optional > 1 {
		i.Placement.write(w)
	}
	if optional > 2 {
		w.str(i.balancer)
	}
}

func (i *Intent) read(r *reader) {
	optional := r.arrayWithUpTo(4, 3)
	i.Route = JVMRoute(r.str())
	i.Hold.read(r)
	i.Contexts = readList(r, func() (c ContextHold) {
		r.array(3)
		c.Alias = r.str()
		c.Path = Path(r.internedStr())
		c.Hold.read(r)
		return
	})
	i.Left = r.int()
	if optional > 0 {
		i.Weight.read(r)
	}
	if optional > 1 {
		i.Placement.read(r)
	}
	if optional > 2 {
		i.balancer = r.internedStr()
	}
}

func writeApps(list []AppHold) func(*writer) {
	return func(w *writer) {
		w.array(len(list))
		for i := range list {
			h := &list[i]
			w.arrayWithOptional(4, h.otherNames != "")
			w.str(h.Alias)
			w.str(string(h.Path))
			h.Hold.write(w)
			w.str(h.Page)
			if h.otherNames != "" {
				w.str(h.otherNames)
			}
		}
	}
}

func readApps(list *[]AppHold, r *reader) {
	*list = readList(r, func() (h AppHold) {
		hasNames := r.arrayWithOptional(4)
		h.Alias = r.str()
		h.Path = Path(r.str())
		h.Hold.read(r)
		h.Page = r.str()
		if hasNames {
			h.otherNames = r.str()
		}
		return
	})
}

func (m *domainTombstone) write(w *writer) {
	optional := 0 // the optional elements are written up to the last one that is set
	switch {
	case m.former != nil:
		optional = 3
	case m.Placement != Placement{}:
		optional = 2
	case m.Balancer != "":
		optional = 1
	}
	w.array(3 + optional)
	w.str(string(m.Route))
	w.str(m.Domain)
	w.int(m.Since)
	if optional > 0 {
		w.array(2)
		w.str(m.Balancer)
		w.int(m.BalancerNumber)
	}
	if optional > 1 {
		m.Placement.write(w)
	}
	if optional > 2 {
		m.former.write(w)
	}
}

func (m *domainTombstone) read(r *reader) {
	optional := r.arrayWithUpTo(3, 3)
	m.Route = JVMRoute(r.str())
	m.Domain = r.str()
	m.Since = r.int()
	if optional > 0 {
		r.array(2)
		m.Balancer, m.BalancerNumber = r.str(), r.int()
	}
	if optional > 1 {
		m.Placement.read(r)
	}
	if optional > 2 {
		m.former = readFormerSite(r)
	}
}

func (o *outcome) write(w *writer) {
	w.array(4)
	w.id(o.ID)
	w.int(int64(o.Code))
	w.str(o.Mess)
	w.int(o.Time)
}

func (o *outcome) read(r *reader) {
	r.array(4)
	r.bytes(o.ID[:])
	o.Code = Code(r.boundedInt(int64(Mem)))
	o.Mess = r.str()
	o.Time = r.int()
}
