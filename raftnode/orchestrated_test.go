package raftnode

import "testing"

func TestJoinedRequiresVoteOrAllVoters(t *testing.T) {
	for name, test := range map[string]struct {
		status Status
		joined bool
	}{
		"voter":                         {Status{Voter: true, Voters: 3, LiveVoters: 3, Wanted: 3}, true},
		"voter while another is down":   {Status{Voter: true, Voters: 3, LiveVoters: 2, Wanted: 3}, true},
		"voter next to its predecessor": {Status{Voter: true, Voters: 4, LiveVoters: 3, Wanted: 3}, false},
		"spare non-voter":               {Status{Voters: 3, LiveVoters: 3, Wanted: 3}, true},
		"non-voter while one is down":   {Status{Voters: 3, LiveVoters: 2, Wanted: 3}, false},
		"non-voter before promotion":    {Status{Voters: 2, LiveVoters: 2, Wanted: 3}, false},
	} {
		if why := whyNotJoined(test.status); (why == "") != test.joined {
			t.Errorf("%s: reason %q, want joined = %v", name, why, test.joined)
		}
	}
}

func TestTransientReplicaNeverBootstraps(t *testing.T) {
	for name, want := range map[string]int{"lb1": 3, "lb4": 1} {
		c := Config{Dir: "data", Name: name, Listen: ":0", Join: []string{"lb1:7301"}, Secrets: []Secret{NewSecret()}, BootstrapExpect: 3, Permanent: []string{"lb1", "lb2", "lb3"}}
		if err := c.validateAndSetDefaults(); err != nil || c.BootstrapExpect != want || c.WantedVoters != 3 {
			t.Errorf("%s: expects %d replicas and wants %d voters, want %d and 3: %v", name, c.BootstrapExpect, c.WantedVoters, want, err)
		}
	}
}
