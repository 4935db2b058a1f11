package cls

import (
	"cmp"
	"fmt"
)

// JournalHeader returns the name of the object that describes an image's journal.
func JournalHeader(imageID string) string { return "journal." + imageID }

// JournalLayout says which objects a journal has. Entries go in turn to the objects of the active
// set. The next set begins when one of them is full, and the oldest set is removed when all clients
// have passed it.
type JournalLayout struct {
	PoolID int64 // of the objects; negative for the image's own pool

	order                 uint8 // an object is full at 2^order bytes
	objectsPerSet         uint8
	minimumSet, activeSet uint64
}

// JournalLayoutKeys returns the keys in the map of a [JournalHeader] that hold the layout. Each class
// method returns only one of them, so reading the map saves four requests.
func JournalLayoutKeys() []string {
	return []string{"pool_id", "order", "splay_width", "minimum_set", "active_set"}
}

// DecodeJournalLayout decodes the values of [JournalLayoutKeys].
func DecodeJournalLayout(values map[string][]byte) (JournalLayout, error) {
	pool := &decoder{data: values["pool_id"]}
	order := &decoder{data: values["order"]}
	width := &decoder{data: values["splay_width"]}
	minimum := &decoder{data: values["minimum_set"]}
	active := &decoder{data: values["active_set"]}
	layout := JournalLayout{
		PoolID:        int64(pool.uint64()),
		order:         order.uint8(),
		objectsPerSet: width.uint8(),
		minimumSet:    minimum.uint64(),
		activeSet:     active.uint64(),
	}
	return layout, cmp.Or(pool.err, order.err, width.err, minimum.err, active.err)
}

// NewestObject returns the name of the first object of the active set.
func (l JournalLayout) NewestObject(imagePoolID int64, imageID string) string {
	return l.object(imagePoolID, imageID, l.activeSet*uint64(l.objectsPerSet))
}

func (JournalLayout) object(imagePoolID int64, imageID string, number uint64) string {
	return fmt.Sprintf("journal_data.%d.%s.%d", imagePoolID, imageID, number)
}

// NewestObjects returns the names of the objects of the last two sets. They end with the newest entries.
func (l JournalLayout) NewestObjects(imagePoolID int64, imageID string) []string {
	return l.twoSets(imagePoolID, imageID, max(l.minimumSet+1, l.activeSet)-1)
}

// OldestObjects returns the names of the objects of the first two sets. They have the next entries
// for the slowest client.
func (l JournalLayout) OldestObjects(imagePoolID int64, imageID string) []string {
	return l.twoSets(imagePoolID, imageID, l.minimumSet)
}

func (l JournalLayout) twoSets(imagePoolID int64, imageID string, firstSet uint64) (names []string) {
	width := uint64(l.objectsPerSet)
	endSet := min(firstSet+1, l.activeSet) + 1
	for number := firstSet * width; number < endSet*width; number++ {
		names = append(names, l.object(imagePoolID, imageID, number))
	}
	return names
}

// Bytes estimates the size of the journal from that of [JournalLayout.NewestObject]. It assumes that
// the objects of a set grow evenly.
func (l JournalLayout) Bytes(newestObject uint64) uint64 {
	closedSets := l.activeSet - min(l.minimumSet, l.activeSet)
	return (closedSets<<l.order + newestObject) * uint64(l.objectsPerSet)
}

// ObjectsFor returns how many objects some further bytes add to the journal, at most.
func (l JournalLayout) ObjectsFor(bytes uint64) uint64 {
	return bytes>>l.order + uint64(l.objectsPerSet)
}
