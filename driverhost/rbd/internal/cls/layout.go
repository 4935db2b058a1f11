package cls

const featureStriping = 1 << 1

// Layout says how the data of an image or a snapshot are divided into objects.
type Layout struct {
	Size       uint64 // bytes
	ObjectSize uint64 // bytes
	Objects    uint64 // every object number is below this
	Clone      bool   // an absent object shows the parent's data, and not zeros
}

// Layout returns the layout of a snapshot, or of [Head].
func (read Reader) Layout(imageID string, snapshot uint64) (Layout, error) {
	var b batch
	var features uint64
	var v version
	b.addVersion(snapshot, &v)
	b.addFeatures(&features)
	if err := read.send(Header(imageID), b); err != nil {
		return Layout{}, err
	}
	stripes, err := read.stripeCount(imageID, features)
	if err != nil {
		return Layout{}, err
	}
	return v.layout(stripes), nil
}

// version is what a header says about the data of a snapshot, or of [Head].
type version struct {
	size, objectSize uint64
	clone            bool
	flags            uint64
}

func (b *batch) addVersion(snapshot uint64, v *version) {
	input := encoder{}.uint64(snapshot)
	b.add(Call{"rbd", "get_size", input}, func(d *decoder) {
		v.objectSize = 1 << d.uint8()
		v.size = d.uint64()
	})
	b.add(Call{"rbd", "parent_overlap_get", input}, func(d *decoder) {
		v.clone = d.bool()
		if v.clone {
			d.uint64() // bytes that it shares with the parent
		}
	})
	b.addFlags(snapshot, &v.flags)
}

func (v version) layout(stripes uint64) Layout {
	// A striped image fills several objects side by side, so its last set of objects counts whole.
	setSize := v.objectSize * stripes
	objects := (v.size + setSize - 1) / setSize * stripes
	return Layout{Size: v.size, ObjectSize: v.objectSize, Objects: objects, Clone: v.clone}
}

func (read Reader) stripeCount(imageID string, features uint64) (count uint64, err error) {
	if features&featureStriping == 0 {
		return 1, nil
	}
	err = read.decode(Header(imageID), Call{"rbd", "get_stripe_unit_count", nil}, func(d *decoder) {
		d.uint64() // stripe unit
		count = d.uint64()
	})
	return max(count, 1), err
}
