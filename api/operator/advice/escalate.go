package advice

import (
	"cmp"
)

// Escalate gives a [Statement] the level and the problem of the most urgent step, if that is worse. Clusters that
// work can still have problems, such as a stopped run. The problem replaces what a [Glance] has added.
func Escalate(verdict Sentence, steps []Step) Sentence {
	own := verdict.Level
	if !verdict.BlamesCluster() {
		own = Good
	}
	level := own
	for _, s := range steps {
		if s.Level != Unknown && CompareUrgency(s.Level, level) < 0 {
			level = s.Level
		}
	}
	if level == own {
		return verdict
	}

	conjunction := "and "
	if verdict.Level == Good || verdict.added != "" {
		conjunction = "but "
	}
	verdict.Level = level
	verdict.onlyUnselected = false
	verdict.added = ""
	return verdict.continued(conjunction + problemAt(level, steps))
}

// longestClause is the number of bytes that a headline takes from a step.
const longestClause = 100

// problemAt returns a clause about the first problem of a level that fits into a headline.
func problemAt(level Level, steps []Step) string {
	for _, s := range steps {
		if clause := cmp.Or(s.headline, s.Summary); s.Level == level && clause != "" && len(clause) <= longestClause {
			return clause
		}
	}
	return map[Level]string{
		Warn: "the deployment needs a look",
		Busy: "work is under way",
		Bad:  "the deployment needs urgent attention",
	}[level]
}
