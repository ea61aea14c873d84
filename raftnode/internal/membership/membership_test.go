package membership

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"
)

// membershipOf parses a cluster from text such as "1:leads 2:votes 3:votes,gone=6m 4:fit=2m".
// "gone" sets Member.Unreachable, and "fit" sets Member.UpToDate.
func membershipOf(t *testing.T, wanted int, text string) Cluster {
	t.Helper()
	m := Cluster{Wanted: wanted}
	for word := range strings.FieldsSeq(text) {
		id, facts, _ := strings.Cut(word, ":")
		s := Member{ID: id}
		for fact := range strings.SplitSeq(facts, ",") {
			name, value, _ := strings.Cut(fact, "=")
			age, _ := time.ParseDuration(value)
			switch name {
			case "leads":
				s.Voter, s.Leader = true, true
			case "votes":
				s.Voter = true
			case "barred":
				s.Barred = true
			case "leaving":
				s.Leaving = true
			case "succeeded":
				s.Succeeded = true
			case "transient":
				s.Transient = true
			case "impaired":
				s.Impaired = true
			case "zone":
				s.Zone = value
			case "slot":
				s.Slot = value
			case "gone":
				s.Unreachable = age
			case "fit":
				s.UpToDate = age
			case "joins":
				m.Joining = append(m.Joining, id)
			default:
				t.Fatalf("%s: %s", word, fact)
			}
		}
		if facts != "joins" {
			m.Members = append(m.Members, s)
		}
	}
	return m
}

func TestNextChange(t *testing.T) {
	for _, test := range []struct {
		wanted int
		is     string
		want   string
		why    string
	}{
		{3, "1:leads 2:votes 3:votes", "", "all is well"},
		{3, "1:leads 2:votes 3:votes 4:joins", "add 4", "who is there and proved joins"},
		{3, "1:leads 2:votes 3:votes 4:fit=9h", "", "the rest stay non-voters"},
		{3, "1:leads 2:votes 3:fit=1s", "promote 3", "a place is free"},
		{3, "1:leads 2:votes 3:fit=1ms", "", "it has not caught up for long enough"},
		{3, "1:leads 2:fit=1s 3:fit=2s", "promote 3", "the longest there first"},
		{5, "1:leads 2:votes 3:votes 4:fit=1s 5:fit=1s", "promote 4", "3 to 5, one by one"},
		{5, "1:leads 2:votes 3:votes 4:votes 5:fit=1s", "promote 5", "and the other"},

		{3, "1:leads 2:votes 3:votes 4:votes 5:votes", "demote 5", "5 to 3: who came last goes first"},
		{3, "1:votes 2:votes 3:votes 4:votes 5:leads", "demote 4", "but not the leader"},
		{3, "1:votes,gone=1s 2:votes 3:votes 4:votes 5:leads", "demote 1", "and before all who does not answer"},
		{3, "1:votes,gone=1s 2:votes,gone=6m 3:votes 4:votes 5:leads", "demote 2", "or is dead"},
		{1, "1:leads 2:votes", "demote 2", "an operator wants one"},
		{1, "1:leads 2:votes,gone=1s", "demote 2", "the quorum is a matter of the next set"},

		{3, "1:leads 2:votes 3:votes,gone=6m", "", "never fewer than three by itself"},
		{3, "1:leads 2:votes 3:votes,gone=99h", "", "never"},
		{3, "1:leads 2:votes 3:votes,gone=6m 4:fit=59s", "", "its replacement is not tried yet"},
		{3, "1:leads 2:votes 3:votes,gone=4m 4:fit=2m", "", "it may come back"},
		{3, "1:leads 2:votes 3:votes,gone=6m 4:fit=2m", "promote 4", "the replacement first"},
		{3, "1:leads 2:votes 3:votes,gone=6m 4:votes,fit=2m", "demote 3", "then the silent one loses its vote"},
		{3, "1:leads 2:votes 3:votes,gone=6m,succeeded 4:votes,fit=2m", "remove 3", "or is removed, if another member has its name"},
		{3, "1:leads 2:votes 3:votes 4:votes", "demote 4", "it came back in between"},
		{5, "1:leads 2:votes 3:votes 4:votes 5:votes,gone=6m", "", "no replacement"},
		{5, "1:leads 2:votes 3:votes 4:votes 5:votes,gone=73h", "demote 5", "none for 72 hours"},
		{5, "1:leads 2:votes 3:votes 4:votes,gone=73h 5:votes,gone=74h", "demote 4", "none for 72 hours, one by one"},
		{5, "1:leads 2:votes 3:votes,gone=73h", "", "three are left"},

		{3, "1:leads 2:votes 3:votes 4:gone=59m", "", "it may come back"},
		{3, "1:leads 2:votes 3:votes 4:gone=61m", "drop 4", "a non-voter is missed by nobody"},
		{3, "1:leads 2:votes 3:votes,barred 4:fit=1h", "remove 3", "a removal that was begun is ended"},
		{3, "1:leads 2:votes 3:votes 4:barred,fit=1h", "remove 4", "the same"},
		{3, "1:leads 2:votes,barred 3:votes,gone=1s", "", "not while the quorum hangs on it"},
		{3, "1:leads 2:votes 3:fit=1h,barred", "remove 3", "who is barred is never promoted"},

		{3, "1:leads 2:votes 3:votes,gone=1s,slot=c 4:fit=1s,slot=c", "promote 4", "a new data directory replaces its predecessor at once"},
		{3, "1:leads 2:votes 3:votes,gone=1s,slot=c 4:votes,fit=1s,slot=c", "remove 3", "and then the predecessor is removed"},
		{3, "1:leads 2:votes 3:votes,gone=1s,slot=c 4:fit=1ms,slot=c 5:fit=9h", "", "but only after it has caught up"},
		{3, "1:leads 2:votes 3:votes,fit=1s,slot=c 4:fit=1s,slot=c", "", "a reachable member is never superseded"},
		{3, "1:leads 2:votes 3:votes,gone=1s,slot=c 4:fit=9h,transient 5:fit=1s,slot=c", "promote 5", "permanent members are preferred"},
		{3, "1:leads,slot=a 2:votes 3:votes 4:gone=1s,slot=a", "remove 4", "a superseded non-voter is removed"},
		{3, "1:leads 2:votes 3:votes 4:leaving", "remove 4", "a leaving non-voter is removed"},
		{3, "1:leads 2:votes 3:votes,leaving 4:fit=1s", "promote 4", "a leaving voter is replaced first"},
		{3, "1:leads 2:votes,leaving 3:votes,leaving 4:votes", "remove 2", "and then removed"},
		{3, "1:leads,leaving 2:votes 3:votes 4:fit=1s", "promote 4", "a leaving leader needs a successor"},
		{3, "1:leads 2:votes 3:votes,leaving 4:fit=1s,leaving", "remove 3", "a leaving member is never promoted"},
		{5, "1:leads 2:votes 3:votes 4:votes,leaving 5:votes,leaving", "remove 4", "without a replacement, the quorum shrinks"},
		{3, "1:leads 2:votes,gone=1s 3:votes,leaving", "", "unless the quorum would be lost"},
		{3, "1:leads 2:votes 3:votes 4:gone=59s,transient", "", "a transient member may be restarting"},
		{3, "1:leads 2:votes 3:votes 4:gone=61s,transient", "drop 4", "or was killed during a scale-down"},
	} {
		m := membershipOf(t, test.wanted, test.is)
		c := m.Next(Usual)
		if got := strings.TrimSpace(fmt.Sprint(c.Kind, " ", c.ID)); got != test.want {
			t.Errorf("%d wanted, %s: %q, want %q: %s", test.wanted, test.is, got, test.want, test.why)
		}
	}
}

// Replicas fail and recover at random, the operator changes the target number of voters, and the
// leader applies the changes from Next. The changes must never lose the quorum, reduce the failure
// tolerance, or leave fewer than three voters unless that is the target. They must also terminate.
func TestChangesAreSafe(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w := &simCluster{wanted: rapid.SampledFrom([]int{1, 3, 5, 7}).Draw(t, "wanted")}
		for i := range w.wanted {
			w.replicas = append(w.replicas, &simReplica{id: fmt.Sprint(i), member: true, votes: true, up: true})
		}
		for range rapid.IntRange(1, 60).Draw(t, "steps") {
			switch rapid.IntRange(0, 6).Draw(t, "event") {
			case 0, 1:
				r := rapid.SampledFrom(w.replicas).Draw(t, "replica")
				r.up, r.since = !r.up, w.now
			case 2:
				if len(w.replicas) < 12 {
					w.replicas = append(w.replicas, &simReplica{id: fmt.Sprint(len(w.replicas)), up: true, since: w.now})
				}
			case 3:
				w.wanted = rapid.SampledFrom([]int{1, 3, 5, 7}).Draw(t, "wanted")
			case 4: // simulate an operator's removal that was interrupted after the ban
				m := w.view()
				r := rapid.SampledFrom(w.replicas).Draw(t, "removed")
				if r.member && !r.barred && m.countMatching(func(s Member) bool { return s.Voter && !s.Barred }) > 2 {
					r.barred = true
				}
			default:
				w.now += rapid.SampledFrom([]time.Duration{time.Second, time.Minute, 6 * time.Minute, 2 * time.Hour, 80 * time.Hour}).Draw(t, "later")
			}
			for range rapid.IntRange(0, 3).Draw(t, "changes") {
				w.step(t)
			}
		}
		// Bring all replicas back and let enough time pass.
		for _, r := range w.replicas {
			if !r.up {
				r.up, r.since = true, w.now
			}
		}
		w.now += time.Hour
		steps := 0
		for w.step(t) {
			if steps++; steps > 50 {
				t.Fatal("it never comes to rest")
			}
		}
		m := w.view()
		if want := min(w.wanted, m.countMatching(func(s Member) bool { return !s.Barred })); m.Voters() != want {
			t.Fatalf("%d voters at rest, want %d: %+v", m.Voters(), want, m)
		}
	})
}

type simCluster struct {
	now      time.Duration
	wanted   int
	replicas []*simReplica
}

type simReplica struct {
	id, zone      string
	member, votes bool
	barred, up    bool
	since         time.Duration // when the replica last went up or down
}

func (w *simCluster) view() Cluster {
	m := Cluster{Wanted: w.wanted}
	for _, r := range w.replicas {
		s := Member{ID: r.id, Voter: r.votes, Barred: r.barred, Zone: r.zone}
		age := max(1, w.now-r.since)
		switch {
		case !r.member && r.up && !r.barred:
			m.Joining = append(m.Joining, r.id)
			continue
		case !r.member:
			continue
		case r.up:
			s.UpToDate = age
		default:
			s.Unreachable = age
		}
		m.Members = append(m.Members, s)
	}
	if i := slices.IndexFunc(m.Members, func(s Member) bool { return s.Voter && s.Unreachable == 0 && !s.Barred }); i >= 0 {
		m.Members[i].Leader, m.Members[i].UpToDate = true, 0
	}
	return m
}

// step lets the leader, if there is one, make a change.
func (w *simCluster) step(t *rapid.T) bool {
	before := w.view()
	if !before.HasQuorum() {
		return false
	}
	c := before.Next(Usual)
	if c.Kind == None {
		return false
	}
	r := w.replicas[slices.IndexFunc(w.replicas, func(r *simReplica) bool { return r.id == c.ID })]
	asked := r.barred
	r.member, r.votes = c.Kind != Remove && c.Kind != Drop, c.Kind == Promote
	r.barred = r.barred || c.Kind == Remove
	after := w.view()
	spare := func(m Cluster) int { return m.LiveVoters() - m.Voters()/2 - 1 }
	switch {
	case !after.HasQuorum():
		t.Fatalf("%v costs the quorum: %+v", c, before)
	case r.barred && !asked:
		t.Fatalf("%v bans a replica that is only silent: %+v", c, before)
	case asked: // an operator's removal may reduce the failure tolerance
	case spare(after) < min(spare(before), (w.wanted-1)/2):
		t.Fatalf("%v: %d may fail, %d before: %+v", c, spare(after), spare(before), before)
	case after.Voters() < before.Voters() && after.Voters() < min(minVoters, w.wanted):
		t.Fatalf("%v leaves %d voters: %+v", c, after.Voters(), before)
	}
	return true
}
