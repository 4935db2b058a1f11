// Package auto runs the auto-failover policies of a deployment. Every node has a [Monitor], which does
// up to three things each second:
//
//  1. On a node with a member, it probes the active site and the target. A [Tracker] sums up the probes
//     in a report.
//  2. On a voter, it collects the reports of all members in a [ReportCache]. Voters relay reports to
//     each other, so the leader also hears of nodes and members that it cannot reach.
//  3. On the leader, an [Evaluator] turns the reports into a command for the Raft log.
//
// The rules for when a policy fences a site are in fsm/preflight/policy.go.
//
// Tracker, ReportCache and Evaluator have no clock and no I/O, so a simulation can run them. Without a
// policy, nothing is probed or sent.
package auto
