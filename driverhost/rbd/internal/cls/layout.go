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
	var layout Layout
	header := Header(imageID)
	input := encoder{}.uint64(snapshot)
	err := read.decode(header, Call{"rbd", "get_size", input}, func(d *decoder) {
		layout.ObjectSize = 1 << d.uint8()
		layout.Size = d.uint64()
	})
	if err != nil {
		return Layout{}, err
	}
	err = read.decode(header, Call{"rbd", "parent_overlap_get", input}, func(d *decoder) { layout.Clone = d.bool() })
	if err != nil {
		return Layout{}, err
	}
	stripes, err := read.stripeCount(imageID)
	if err != nil {
		return Layout{}, err
	}

	// A striped image fills several objects side by side, so its last set of objects counts whole.
	setSize := layout.ObjectSize * stripes
	layout.Objects = (layout.Size + setSize - 1) / setSize * stripes
	return layout, nil
}

func (read Reader) stripeCount(imageID string) (count uint64, err error) {
	features, err := read.features(imageID)
	if err != nil || features&featureStriping == 0 {
		return 1, err
	}
	err = read.decode(Header(imageID), Call{"rbd", "get_stripe_unit_count", nil}, func(d *decoder) {
		d.uint64() // stripe unit
		count = d.uint64()
	})
	return max(count, 1), err
}
