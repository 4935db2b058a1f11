package cls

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
	var snapshotIDs []uint64
	var header batch
	header.addFeatures(&features)
	header.addSnapshotIDs(&snapshotIDs)
	if err := read.send(Header(id), header); err != nil {
		return Header(id), err
	}

	var others []string
	if features&featureJournaling != 0 {
		if others, err = read.activeJournalObjects(id, poolID); err != nil {
			return JournalHeader(id), err
		}
	}
	if features&featureObjectMap != 0 {
		snapshots, err := read.snapshotsExpecting(id, snapshotIDs)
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
	var layout JournalLayout
	var b batch
	b.add(Call{"journal", "get_pool_id", nil}, func(d *decoder) { layout.PoolID = int64(d.uint64()) })
	b.add(Call{"journal", "get_splay_width", nil}, func(d *decoder) { layout.objectsPerSet = d.uint8() })
	b.add(Call{"journal", "get_active_set", nil}, func(d *decoder) { layout.activeSet = d.uint64() })
	err := read.send(JournalHeader(imageID), b)
	inOtherPool := layout.PoolID >= 0 && layout.PoolID != poolID
	if err != nil || inOtherPool {
		return nil, err
	}

	width := uint64(layout.objectsPerSet)
	objects := make([]string, width)
	for n := range width {
		objects[n] = layout.object(poolID, imageID, layout.activeSet*width+n)
	}
	return objects, nil
}
