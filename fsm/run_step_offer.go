package fsm

import "slices"

// StepOffer is a hook in a member's configuration. The log knows only its name.
type StepOffer struct {
	Name    string   `cbor:"1,keyasint,omitempty"`
	Kind    StepKind `cbor:"2,keyasint,omitempty"`
	Missing bool     `cbor:"3,keyasint,omitempty"` // the node cannot execute the program

	// Repeatable lets a run retry the program after a failure. It applies only to [StepAfter].
	Repeatable bool `cbor:"4,keyasint,omitempty" json:",omitempty" since:"5"`
}

// Describes reports whether the offer is for the program of a step.
func (o StepOffer) Describes(st *Step) bool { return o.Name == st.Name && o.Kind == st.Kind }

// Offer is what a member can do in the runs of its cluster.
type Offer struct {
	Steps []StepOffer `cbor:"1,keyasint,omitempty" items:"16"` // in their order
	Nova  bool        `cbor:"2,keyasint,omitempty"`            // it can move servers
}

// Equal reports whether two offers are the same.
func (o Offer) Equal(other Offer) bool {
	return o.Nova == other.Nova && slices.Equal(o.Steps, other.Steps)
}

// Runs reports whether a member with this offer can run a step.
func (o Offer) Runs(st *Step) bool {
	if st.isGuardFence() {
		return true
	}
	if st.Kind.needsNova() {
		return o.Nova
	}
	return slices.ContainsFunc(o.Steps, func(offer StepOffer) bool { return offer.Describes(st) && !offer.Missing })
}

// canRunStep reports whether a member has what a step needs.
func (s *State) canRunStep(svc *Service, r *Run, st *Step) bool {
	if st.Kind == StepKeep || st.Kind == StepForecast {
		return true
	}
	if r.awaitsRelease() && !s.SpeaksFor(svc.Host, r.Target) { // the fence might power off its own member
		return false
	}
	if st.Kind == StepRestore {
		return s.SpeaksFor(svc.Host, r.Target)
	}
	handlesTestInstances := st.Kind == StepBoot || (st.Kind == StepClean && r.Drill.Boot != nil)
	if handlesTestInstances { // also behind a closed gate, because a failover needs the capacity that they use
		return svc.Offer.Nova && svc.supportsDrillAt(r.Target)
	}
	if r.Drill != nil && !s.canDrill(svc, r.Target) {
		return false
	}
	return st.Kind == StepCopy || st.Kind == StepClean || svc.Offer.Runs(st)
}

// SpeaksFor reports whether a member may act for a site: its node is there, or no member of its cluster is.
func (s *State) SpeaksFor(host, site string) bool {
	svc, _ := s.Service(host)
	siteHasMember := false
	for member := range s.Members(svc.ClusterName()) {
		if node, _ := s.Node(member.Node); node.Site == site {
			if member.Host == svc.Host {
				return true
			}
			siteHasMember = true
		}
	}
	return !siteHasMember
}

// AnnounceSteps replaces [Service.Offer]. Runs that are open keep their steps.
type AnnounceSteps struct {
	Host  string `cbor:"1,keyasint,omitempty"`
	Offer Offer  `cbor:"2,keyasint,omitempty"`
}

func (c AnnounceSteps) service() string { return c.Host }

func (c AnnounceSteps) apply(s *State, m Meta) error {
	svc, ok := s.Service(c.Host)
	if !ok {
		return serviceNotFound(c.Host)
	}
	svc.Offer = Offer{Nova: c.Offer.Nova}
	for _, st := range c.Offer.Steps {
		if err := checkName("step", st.Name); err != nil {
			return err
		}
		if !st.Kind.Program() {
			return refuseField(ErrInvalid, RuleInvalid, "when", st.Kind).
				allowing(string(StepBefore), string(StepFence), string(StepAfter), string(StepDrill))
		}
		svc.Offer.Steps = append(svc.Offer.Steps, st)
	}
	s.putService(&svc, m)
	return nil
}

// HasNova reports whether a member of a cluster can move servers.
func (s *State) HasNova(cluster string) bool {
	for svc := range s.Members(cluster) {
		if svc.Offer.Nova {
			return true
		}
	}
	return false
}

// MissingStep is a hook that some members have in their configuration, and cannot execute.
type MissingStep struct {
	StepOffer

	Nodes []string
}

// MissingSteps returns the hooks of a cluster that any node cannot execute. That node may be the only one to survive.
func (s *State) MissingSteps(cluster string) (all []MissingStep) {
	for svc := range s.Members(cluster) {
		for _, o := range svc.Offer.Steps {
			if i := slices.IndexFunc(all, func(m MissingStep) bool { return m.StepOffer == o }); i >= 0 {
				all[i].Nodes = append(all[i].Nodes, svc.Node)
			} else if o.Missing {
				all = append(all, MissingStep{o, []string{svc.Node}})
			}
		}
	}
	return all
}

// hookSteps returns a step for each hook of one kind that any member has. A hook that earlier members lack
// is inserted before the hook that follows it on its own member. A step is repeatable if all its members say so.
func (s *State) hookSteps(cluster string, kind StepKind) (steps []Step) {
	for svc := range s.Members(cluster) {
		insertAt := len(steps)
		for _, hook := range slices.Backward(svc.Offer.Steps) {
			if hook.Kind != kind {
				continue
			}
			if i := slices.IndexFunc(steps, func(st Step) bool { return st.Name == hook.Name }); i >= 0 {
				steps[i].Repeatable = steps[i].Repeatable && hook.Repeatable
				insertAt = i
				continue
			}
			step := Step{Name: hook.Name, Kind: kind, State: StepWaiting}
			step.Repeatable = hook.Repeatable && kind == StepAfter
			steps = slices.Insert(steps, insertAt, step)
		}
	}
	return steps
}
