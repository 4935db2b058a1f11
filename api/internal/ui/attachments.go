package ui

import (
	"fmt"
	"net/url"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// connections is the content of the page with the connections that lead to an old site.
type connections struct {
	Stale []client.Attachment
	More  bool
}

// maxStale is the number of connections to old sites that the page lists.
const maxStale = 200

// showAttachments returns the page that lists the connections to a former primary, with the next steps.
func showAttachments(x *web.Exchange, l *look) (sheet, error) {
	var stale []client.Attachment
	for a, err := range l.api.StaleAttachments(x.Context()) {
		if err != nil {
			return sheet{}, faultOf(err)
		}
		stale = append(stale, a)
		if len(stale) == maxStale {
			break
		}
	}

	s := sheet{
		Title: "Attachments",
		Here:  root + "/attachments",
		Body:  connections{Stale: stale, More: len(stale) == maxStale},
	}
	if len(stale) == 0 {
		s.Say = advice.Sentence{Level: advice.Good, Text: "Every instance is connected to the site that has its volume."}
		return s, nil
	}
	s.Say = advice.Sentence{
		Level: advice.Warn,
		Text:  describeStale(len(stale)),
		More:  "Since these instances connected, a failover has moved their volumes. A reboot does not give them new connections.",
	}

	// Lockstep can recover Nova's instances. Any other consumer needs its new connection from the operator.
	for _, cl := range l.clusters {
		if cl.StaleAttachments > 0 {
			s.Next = append(s.Next, step{
				Link:    root + "/clusters/" + url.PathEscape(cl.Name) + "/servers",
				Level:   advice.Warn,
				Summary: "Nova instances on " + cl.Name + " may need recovery",
				Task:    advice.TaskServers.In(cl.Name).With("--wait"),
			})
		}
	}
	s.Next = append(s.Next, step{
		Level:  advice.Warn,
		Action: "list the new connections for consumers other than Nova",
		Task:   advice.Task{Kind: advice.TaskListConnections},
	})
	return s, nil
}

// describeStale says how many connections lead to a former primary.
func describeStale(n int) string {
	if n == maxStale {
		return fmt.Sprintf("%d connections or more lead to a former primary.", n)
	}
	return explain.Count(n, "connection") + verb(n, " leads", " lead") + " to a former primary."
}
