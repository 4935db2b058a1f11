package cls

// TagCount returns how many tags a journal has had. Each acquisition of the image's lock adds one.
func (read Reader) TagCount(imageID string) (count uint64, err error) {
	err = read.decode(JournalHeader(imageID), Call{"journal", "get_next_tag_tid", nil}, func(d *decoder) { count = d.uint64() })
	return count, err
}

// Tag names the site that has written the entries of a journal from some position on.
type Tag struct {
	Local     bool // this site writes, so the image is primary
	Demoted   bool // no site writes: the tag is that of a demotion
	AfterPeer bool // the entries before the tag came from the other site
}

// NewestTag returns the last tag of an image's journal. rbd-mirror copies a tag only after it has
// flushed all earlier entries to the replica.
func (read Reader) NewestTag(imageID string) (tag Tag, err error) {
	// A tag names sites by their mirror UUIDs, or by one of these.
	const (
		thisSite = ""
		noSite   = "<orphan>"
	)
	count, err := read.TagCount(imageID)
	if err != nil {
		return tag, err
	}

	call := Call{"journal", "get_tag", encoder{}.uint64(count - 1)}
	err = read.decode(JournalHeader(imageID), call, func(d *decoder) {
		d.structure(1, func(d *decoder) {
			d.uint64() // number
			d.uint64() // class
			d.nested(func(d *decoder) {
				writer := d.string()
				tag.Local = writer == thisSite
				tag.Demoted = writer == noSite
				tag.AfterPeer = d.string() != thisSite
			})
		})
	})
	return tag, err
}
