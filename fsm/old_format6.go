package fsm

import "github.com/lockstep-storage/lockstep/fsm/internal/tree"

// noteOpenOffers records the offers that an older format has created, because accepting one records nothing new.
func (s *State) noteOpenOffers(m Meta) {
	for offer := range tree.Values(s.transfers) {
		v, _ := s.stored(offer.VolumeID)

		// The offer has replaced the owner's key, which a returned volume needs.
		for _, retired := range s.RetiredKeysOf(v.ID) {
			if retired.Cause == KeyTransferBegun && retired.At == offer.CreatedAt {
				v.KeyID = retired.KeyID
			}
		}
		s.noteChange(&v, CauseOffer, m)
	}
}
