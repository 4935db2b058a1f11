package fsm

// checkEpoch refuses a request that was decided in another epoch of the cluster. A node checks its user's
// consent before it proposes, and a whole failover can commit in between. Zero accepts any epoch.
func (c *Cluster) checkEpoch(epoch uint64) error {
	if epoch != 0 && epoch != c.Epoch { //mutant:consent-outlives-its-epoch
		return refuseField(ErrStale, ConsentOutdated, "situation", "", c.Name, c.ActiveBackendID)
	}
	return nil
}
