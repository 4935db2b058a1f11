package preflight

import "testing"

func TestAttachmentsWarnUnlessTheRunReconnectsAll(t *testing.T) {
	t.Parallel()
	for found, want := range map[Attachments]bool{
		{Reconnect: 2, Nova: true, Follow: true}:           false,
		{Reconnect: 2, Nova: true, Follow: true, Hosts: 1}: true,
		{Reconnect: 2, Nova: true, Follow: true, Cut: 1}:   true,
		{Reconnect: 2, Nova: true}:                         true,
		{Reconnect: 2, Follow: true}:                       true,
	} {
		if found.warns() != want {
			t.Errorf("%+v: want a warning: %t", found, want)
		}
	}
}
