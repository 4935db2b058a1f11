package keep_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"sync"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/backupstore"
)

// images is a [worker.ImageService] whose images hold only the number of a write.
type images struct {
	dir     string
	numbers sync.Map // by id
}

func (s *images) number(id string) int {
	stored, _ := s.numbers.Load(id)
	number, _ := stored.(int)
	return number
}

func (*images) Locations(context.Context, driverhost.Image) ([]string, error) { return nil, nil }
func (*images) Abandon(context.Context, driverhost.Image) error               { return nil }

func (s *images) Download(_ context.Context, image driverhost.Image, _ int64, use func(string) error) error {
	path := filepath.Join(s.dir, image.ID)
	return errors.Join(os.WriteFile(path, nil, 0o600), writeNumber(path, s.number(image.ID)), use(path), os.Remove(path))
}

func (s *images) Upload(_ context.Context, image driverhost.Image, _ int64, fill func(string) error) error {
	path := filepath.Join(s.dir, image.ID)
	if err := errors.Join(os.WriteFile(path, nil, 0o600), fill(path)); err != nil {
		return err
	}
	number, err := readNumber(path)
	s.numbers.Store(image.ID, number)
	return errors.Join(err, os.Remove(path))
}

func (*images) Streams(image driverhost.Image) bool { return image.DiskFormat == "raw" }

func (s *images) Fetch(ctx context.Context, image driverhost.Image, _ int64, to backupstore.Disk, _ backupstore.Progress) error {
	return to.Write(ctx, fmt.Appendf(nil, "%0*d", numberSize, s.number(image.ID)), 0)
}

func (s *images) Send(ctx context.Context, image driverhost.Image, _ int64, from backupstore.Disk, _ backupstore.Progress) error {
	head := make([]byte, numberSize)
	err := from.Read(ctx, head, 0)
	number, _ := strconv.Atoi(string(head)) // zero bytes are no number
	s.numbers.Store(image.ID, number)
	return err
}

// diskFormat lets jobs and staged files take turns.
func (h *history) diskFormat() string { return []string{"raw", "qcow2"}[h.writes%2] }
