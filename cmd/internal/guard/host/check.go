package host

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/lockstep-storage/lockstep/cmd/internal/guard/lease"
)

// CheckNodes returns an error unless a majority of the voters accepts the guard's token. It also returns
// the failure of each node, and leaves the report of a running guard alone.
func (c *Client) CheckNodes(ctx context.Context, configured []string) (failures []error, err error) {
	answers, failures := c.checkEach(ctx, configured)

	// Like a guard, also ask the voters that those nodes name.
	var learned []string
	for _, answer := range answers {
		learned = union(learned, answer.Addresses)
	}
	learned = slices.DeleteFunc(learned, func(address string) bool { return slices.Contains(configured, address) })
	moreAnswers, moreFailures := c.checkEach(ctx, learned[:min(len(learned), maxAddresses)])
	failures = append(failures, moreFailures...)

	grants := lease.Grants{}
	for _, answer := range slices.Concat(answers, moreAnswers) {
		answer.Granted = true // the configuration of a fenced host can be valid too
		if grants.Add(answer, 0) != 0 {
			return failures, nil
		}
	}
	if len(failures) == 0 {
		return nil, errNoMajority
	}
	return failures, fmt.Errorf("no majority of the voters accepts this guard: check host, nodes, deployment, ca and token_file; "+
		"the first failure was at %w", cmp.Or(failures...))
}

func (c *Client) checkEach(ctx context.Context, addresses []string) (answers []lease.Answer, failures []error) {
	results := make([]lease.Answer, len(addresses))
	errs := make([]error, len(addresses))
	var calls sync.WaitGroup
	for i, address := range addresses {
		calls.Go(func() { results[i], errs[i] = c.Ask(ctx, address, lease.Request{Check: true}) })
	}
	calls.Wait()
	for i, address := range addresses {
		if errs[i] != nil {
			failures = append(failures, fmt.Errorf("node %s: %w", address, errs[i]))
		} else {
			answers = append(answers, results[i])
		}
	}
	return answers, failures
}
