package raftnode

import "testing"

func TestG24_TheLoggedStateNeedsNoLeader(t *testing.T) {
	t.Parallel()
	story(t, "a voter restarts alone", 3, 3, func(t *testing.T, f *fleet) {
		n := f.follower()
		host := f.service(n)
		f.until("the node is registered", func() bool {
			logged, err := n.Logged()
			return err == nil && logged.Counts
		})
		for _, each := range f.nodes {
			f.kill(each)
		}
		f.start(n)

		logged, err := n.Logged()
		if err != nil {
			t.Fatal(err)
		}
		_, isApplied := n.Applied().Service(host)
		_, isLogged := logged.State.Service(host)
		if isApplied || !isLogged || !logged.Counts || len(logged.Voters) != 3 {
			t.Errorf("applied %t, logged %t, counts %t, voters %v", isApplied, isLogged, logged.Counts, logged.Voters)
		}
	})
}
