package ui

import (
	"net/http"
	"testing"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/web"
)

func TestAFormWordsARefusalWhateverItsMessageSays(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		refusal client.Error
		want    string
	}{
		{client.Error{Status: http.StatusServiceUnavailable, Subject: client.SubjectUnanswered}, web.MsgNoLeader},
		{client.Error{Status: http.StatusServiceUnavailable, Code: client.CodeNoLeader}, "Other words."},
		{client.Error{Field: "sample", Violation: "9 is too great"}, "Invalid input for “Volumes to copy”: 9 is too great."},
		{
			client.Error{Cause: client.CodeOwnerDiffers, Subject: "p1"},
			"These data belong to project p1: leave the project empty.",
		},
		{
			client.Error{Cause: client.CodeNotFound, Subject: client.SubjectLostCopy},
			"The site has no lost copy that matches your choice: choose again from the list.",
		},
	} {
		tc.refusal.Message = "other words"
		if got := errorInForm(&tc.refusal); got != tc.want {
			t.Errorf("%+v: got %q, want %q", tc.refusal, got, tc.want)
		}
	}
}
