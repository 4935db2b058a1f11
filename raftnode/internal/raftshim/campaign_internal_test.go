package raftshim

import "testing"

// A candidate that times out while it writes its own vote asks for that vote and for the next
// pre-vote at the same moment. The pre-vote must stay, in whichever order they arrive.
func TestRequestOfAnEarlierRoundEndsNoLaterOne(t *testing.T) {
	t.Parallel()
	vote, pre, next := &request{term: 3}, &request{term: 3, pre: true}, &request{term: 4}
	var c campaign
	if !c.begin("b", pre) || c.begin("b", vote) || !c.isLatest("b", pre) {
		t.Error("a late request for a vote has replaced the next pre-vote")
	}
	if !c.begin("b", &request{term: 3, pre: true}) || c.isLatest("b", pre) || !c.begin("b", next) {
		t.Error("a later round has not replaced the pre-vote")
	}
}
