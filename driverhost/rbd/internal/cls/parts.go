package cls

import "fmt"

// ImageParts reads the objects that librbd needs to open and lock an image, apart from its data. It returns
// the first error, with the object that has caused it. An object that only may exist is passed to touch.
// neededMaps chooses the snapshots whose object maps count too.
func (read Reader) ImageParts(
	name string, poolID int64, neededMaps func([]Snapshot) []uint64, touch func(object string) error,
) (object string, err error) {
	id, err := read.ImageID(name)
	if err != nil {
		return idObject(name), err
	}

	var features uint64
	object = Header(id)
	err = read.decode(object, Call{"rbd", "get_features", encoder{}.uint64(Head)}, func(d *decoder) { features = d.uint64() })
	if err != nil {
		return object, err
	}

	var others []string
	if features&featureJournaling != 0 {
		if others, err = read.activeJournalObjects(id, poolID); err != nil {
			return JournalHeader(id), err
		}
	}
	if features&featureObjectMap != 0 {
		snapshots, err := read.Snapshots(id)
		if err != nil {
			return Header(id), err
		}
		for _, snapshot := range append(neededMaps(snapshots), Head) {
			others = append(others, ObjectMapName(id, snapshot))
		}
	}

	for _, object := range others {
		if err := touch(object); err != nil {
			return object, err
		}
	}
	return "", nil
}

// activeJournalObjects returns the objects that take the next entries of a journal, unless another pool has them.
func (read Reader) activeJournalObjects(imageID string, poolID int64) ([]string, error) {
	header := JournalHeader(imageID)
	var dataPool int64
	err := read.decode(header, Call{"journal", "get_pool_id", nil}, func(d *decoder) { dataPool = int64(d.uint64()) })
	inOtherPool := dataPool >= 0 && dataPool != poolID
	if err != nil || inOtherPool {
		return nil, err
	}

	var width, set uint64
	err = read.decode(header, Call{"journal", "get_splay_width", nil}, func(d *decoder) { width = uint64(d.uint8()) })
	if err != nil {
		return nil, err
	}
	err = read.decode(header, Call{"journal", "get_active_set", nil}, func(d *decoder) { set = d.uint64() })
	if err != nil {
		return nil, err
	}

	objects := make([]string, width)
	for n := range width {
		objects[n] = fmt.Sprintf("journal_data.%d.%s.%d", poolID, imageID, set*width+n)
	}
	return objects, nil
}
