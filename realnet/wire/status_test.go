package wire

import (
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/reflect/protoreflect"

	"parley/core/replica"
)

// A status without details has no field that docs/operating/security.md calls a detail, and no text of a reason. It
// still says that something is wrong, in the fields that released programs read.
func TestPublicStatusHasNoDetails(t *testing.T) {
	const secret = "/home/eve"
	all := &StatusReply{
		Version: secret, Feeds: 1, Accounts: 2, Sessions: 3, Free: 4, ClearClients: []string{secret},
		Quarantine: secret, Mending: secret, Warnings: []string{secret, secret},
		Backups: &BackupStatus{Error: secret}, Full: true,
		WebPush: &WebPushStatus{Unconfirmed: true, Services: []*PushServiceStatus{{Name: secret, Failure: secret}}},
	}
	public := PublicStatus(all)
	var told []string
	public.ProtoReflect().Range(func(f protoreflect.FieldDescriptor, _ protoreflect.Value) bool {
		told = append(told, string(f.Name()))
		return true
	})
	slices.Sort(told)
	if want := strings.Fields(
		"backups details_hidden full mending quarantine version warnings web_push",
	); !slices.Equal(told, want) {
		t.Errorf("told are %v, want %v", told, want)
	}
	if strings.Contains(public.String(), secret) || len(public.GetWarnings()) != 1 ||
		public.GetBackups().GetError() == "" {
		t.Errorf("the status is %v", public)
	}
	well := PublicStatus(&StatusReply{Quarantine: replica.Joining, Backups: &BackupStatus{}})
	if well.GetQuarantine() != replica.Joining || well.GetMending()+well.GetBackups().GetError() != "" ||
		len(well.GetWarnings()) > 0 {
		t.Errorf("of a server that joins it is %v", well)
	}
}
