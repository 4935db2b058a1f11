package volume

import (
	"fmt"
	"net/http"

	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
)

// imagePairs returns the image metadata of a volume in the form of other metadata.
func imagePairs(v *fsm.Volume) (pairs []fsm.KeyValue) {
	for _, p := range v.ImageMetadata {
		pairs = append(pairs, fsm.KeyValue{Key: p.Key, Value: p.Value})
	}
	return pairs
}

func showImageMetadata(x *kit.Exchange, v *fsm.Volume, _ web.Object) error {
	x.OnlyLooks()
	return answerImageMetadata(x, v)
}

func answerImageMetadata(x *kit.Exchange, v *fsm.Volume) error {
	return x.JSON(http.StatusOK, map[string]any{"metadata": kit.Metadata(imagePairs(v))})
}

func setImageMetadata(x *kit.Exchange, v *fsm.Volume, args web.Object) error {
	pairs, err := kit.PairsOf(args, "metadata")
	if err != nil {
		return err
	}
	cmd := fsm.EditImageMetadata{ID: v.ID}
	for _, kv := range pairs {
		cmd.Set = append(cmd.Set, fsm.Property{Key: kv.Key, Value: kv.Value})
	}
	if err := x.Commit(v.ID, cmd); err != nil {
		return fmt.Errorf("volume %s: %w", v.ID, err)
	}
	edited, _ := x.State.Volume(v.ID)
	return answerImageMetadata(x, &edited)
}

func unsetImageMetadata(x *kit.Exchange, v *fsm.Volume, args web.Object) error {
	err := x.Commit(v.ID, fsm.EditImageMetadata{ID: v.ID, Drop: args.Text("key")})
	if _, missing := web.RefusedFor(err, fsm.ErrNotFound); missing {
		return web.NewFault(http.StatusNotFound, "Glance metadata for volume/snapshot %s cannot be found.", v.ID)
	}
	if err != nil {
		return fmt.Errorf("volume %s: %w", v.ID, err)
	}
	x.Empty(http.StatusOK, web.TypeHTML)
	return nil
}
