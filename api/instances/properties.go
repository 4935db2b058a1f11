package instances

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
	"time"
)

// The keys of a server's metadata with which its owner shapes its recovery. A bad value blocks nothing.
const (
	priorityKey = "lockstep:priority"  // the project's highest moves first
	waitKey     = "lockstep:wait"      // seconds for which it waits at most for the project's higher priorities
	bootTimeKey = "lockstep:boot_time" // seconds from its recovery until it counts as up
	stayOffKey  = "lockstep:stay_off"  // true: after a forced switch it is recovered, but not started
)

// maxTierWait bounds the values of waitKey and bootTimeKey. See also maxTurnWait.
const maxTierWait = 15 * time.Minute

func (s *Server) property(key, unset string) string {
	return cmp.Or(strings.TrimSpace(s.Metadata[key]), unset)
}

// priority returns the server's priority, or 0 and false if the metadata value is not a whole number.
func (s *Server) priority() (int64, bool) {
	n, err := strconv.ParseInt(s.property(priorityKey, "0"), 10, 32)
	if err != nil {
		return 0, false
	}
	return n, true
}

// seconds returns the value of waitKey or bootTimeKey. After a bad value it returns what counts instead, and false.
func (s *Server) seconds(key string) (time.Duration, bool) {
	n, err := strconv.ParseUint(s.property(key, "0"), 10, 64) // n is 0 after bad syntax, and the maximum after an overflow
	if n > uint64(maxTierWait/time.Second) {
		return maxTierWait, false
	}
	return time.Duration(n) * time.Second, err == nil
}

// staysOff reports whether the owner wants the server off after its recovery. A bad value counts as false.
func (s *Server) staysOff() (staysOff, valid bool) {
	value := strings.ToLower(s.property(stayOffKey, "false"))
	return value == "true", value == "true" || value == "false"
}

// runsAfterMove reports whether a recovery starts the server, given whether it ran before, and [topology.mayStayOff].
func (s *Server) runsAfterMove(ran, mayStayOff bool) bool {
	staysOff, _ := s.staysOff()
	return ran && (!staysOff || !mayStayOff)
}

// propertyNotes says which of the server's properties have a bad value, and what counts instead.
func (s *Server) propertyNotes() (all []Note) {
	if _, valid := s.priority(); !valid {
		all = append(all, Note{"priority", "the instance's " + priorityKey + " is not a whole number, and counts as 0"})
	}
	for _, key := range []string{waitKey, bootTimeKey} {
		if counts, valid := s.seconds(key); !valid {
			const format = "the instance's %s is not a number of seconds from 0 to %.0f, and counts as %.0f"
			all = append(all, Note{"property", fmt.Sprintf(format, key, maxTierWait.Seconds(), counts.Seconds())})
		}
	}
	if _, valid := s.staysOff(); !valid {
		all = append(all, Note{"property", "the instance's " + stayOffKey + " is neither true nor false, and counts as false"})
	}
	return all
}

// propertyWarnings names the first of a plan's servers that has a bad property, and counts the others.
func propertyWarnings(candidates []*candidate) []Note {
	var bad []*candidate
	for _, c := range candidates {
		if !c.peerOnly && len(c.server.propertyNotes()) > 0 {
			bad = append(bad, c)
		}
	}
	if len(bad) == 0 {
		return nil
	}
	first := bad[0]
	problem := describeServers(cmp.Or(first.Name, first.ID), len(bad)) + " has a bad property, which blocks no recovery (" +
		first.server.propertyNotes()[0].Message + ")"
	return []Note{newWarning(warnProperty, problem)}
}
