package replica

import "time"

// Queue notices that a mirror daemon has stopped doing one kind of work. The daemon takes turns among
// images, so one image may wait for long. The work has stalled only if no image advances.
type Queue struct {
	waiting  map[string]waitingImage
	advanced time.Time
}

type waitingImage struct {
	position string
	since    time.Time
}

// Stalled takes the position of each image that waits for the daemon. A position is any value that
// changes with the image's progress. It returns the images that have waited for the limit, if no
// image has advanced or finished in that time.
func (q *Queue) Stalled(now time.Time, positions map[string]string, limit time.Duration) []string {
	for name, before := range q.waiting {
		if position, stillWaits := positions[name]; !stillWaits || position != before.position {
			q.advanced = now
		}
	}

	var stalled []string
	waiting := make(map[string]waitingImage, len(positions))
	for name, position := range positions {
		image, waited := q.waiting[name]
		if !waited {
			image.since = now
		}
		image.position = position
		waiting[name] = image
		if now.Sub(image.since) >= limit && now.Sub(q.advanced) >= limit {
			stalled = append(stalled, name)
		}
	}
	q.waiting = waiting
	return stalled
}
