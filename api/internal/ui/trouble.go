package ui

import (
	"slices"

	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
)

// unlessTroubled wraps a view about one subject. Its good news must not be the headline while there is no
// leader, a cluster does not work, or a run has not ended.
func unlessTroubled(show func(*web.Exchange, *look) (sheet, error)) func(*web.Exchange, *look) (sheet, error) {
	return func(x *web.Exchange, l *look) (sheet, error) {
		s, err := show(x, l)
		if err != nil {
			return s, err
		}
		if !l.led {
			s.Say = l.withoutLeader()
			return s, nil
		}
		if troubles := l.troubles(); s.Say.Level == advice.Good && len(troubles) > 0 {
			s.Say = slices.MinFunc(troubles, func(a, b advice.Sentence) int { return advice.CompareUrgency(a.Level, b.Level) })
			s.Next = l.next(l.clusters...)
		}
		return s, nil
	}
}

// troubles describes each cluster that is failing over or does not work, and each run that has not ended.
func (l *look) troubles() (all []advice.Sentence) {
	for _, cl := range l.clusters {
		if f, isRunning := l.running[cl.Name]; isRunning {
			all = append(all, advice.Failover(f))
			continue
		}
		if state := advice.Cluster(cl); state.Level == advice.Bad {
			all = append(all, state)
		}
		if cl.Run != nil && !cl.Run.Finished() {
			all = append(all, advice.Run(*cl.Run))
		}
	}
	return all
}
