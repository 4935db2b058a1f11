package raftshim

import "testing"

// A candidate that times out while it writes its own vote asks for that vote and for the next
// pre-vote at the same moment. The pre-vote must stay, in whichever order they arrive.
func TestRequestOfAnEarlierRoundEndsNoLaterOne(t *testing.T) {
	t.Parallel()
	vote := &voteRequest{term: 3}
	pre := &voteRequest{term: 3, preVote: true}
	next := &voteRequest{term: 4}
	var c campaign
	if !c.beginRequest("b", pre) || c.beginRequest("b", vote) || !c.isLatest("b", pre) {
		t.Error("a late request for a vote has replaced the next pre-vote")
	}
	if !c.beginRequest("b", &voteRequest{term: 3, preVote: true}) || c.isLatest("b", pre) || !c.beginRequest("b", next) {
		t.Error("a later round has not replaced the pre-vote")
	}
}
