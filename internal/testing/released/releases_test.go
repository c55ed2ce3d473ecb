package released

import (
	"os"
	"slices"
	"testing"

	"parley/core/chat"
	"parley/internal/testing/proctest"
)

// release is a released version, with what the tests know of its directory in testdata.
type release struct {
	proctest.Release

	port       int      // stored server nN listens on port+N. Tests hold port itself as a lock
	servers    []int    // the stored servers
	accounts   uint64   // that are not deleted
	backupRows []string // as parleyd backup counts them
	logs       []int    // how many inputs each input log of n1 has
	people     func(t *testing.T, s *servers, dir string, who func(home string) person)

	restoredRows map[string]string // the backupRows that a restore changes, because it drops pending emails

	warning string // part of a problem that parleyd status reports for the stored servers

	scheduledFiles int    // in the scheduled backup
	exported       string // what an import of its export prints
}

// named returns one of the releases that package proctest lists.
func named(name string) (r release) {
	switch name {
	case "0.1":
		r = release{port: 26100, servers: []int{1, 2, 3}, accounts: 4, backupRows: []string{"account 5", "message 49"},
			people: peopleOf01}
	case "0.2":
		r = release{port: 26110, servers: []int{1, 2, 4}, accounts: 4,
			backupRows: []string{"account 4", "message 29", "room 4", "edit 2"},
			logs:       []int{3363}, people: peopleOf02}
	case "0.3":
		r = release{port: 26120, servers: []int{1, 2, 4}, accounts: 7,
			backupRows: []string{"account 11", "message 43", "room 9", "file 5", "program 3"},
			logs:       []int{12102}, people: peopleOf03,
			scheduledFiles: 5, exported: `{"read":43,"imported":43,"files":{"imported":4}}`}
	case "0.4":
		r = release{port: 26140, servers: []int{1, 2, 4}, accounts: 76,
			backupRows: []string{"account 81", "message 59", "room 14", "file 6", "program 5",
				"choice 3", "room_option 2",
				"import_note 3", "shared_mention 1", "provider_link 1", "second_factor 2", "passkey 1"},
			logs:           []int{4599, 4575},
			people:         peopleOf04,
			scheduledFiles: 6, exported: `{"read":59,"imported":59,"files":{"imported":5}}`}
	case "0.5":
		r = release{port: 26160, servers: []int{1, 2, 4}, accounts: 80,
			backupRows: []string{"account 85", "message 76", "room 19", "file 8", "program 6",
				"choice 3", "room_option 2",
				"import_note 7", "shared_mention 1", "provider_link 3", "second_factor 2", "passkey 1",
				"refused_address 1",
				"provider_token 4", "message_layout 5", "bot 1", "restored_room 3", "restored_member 3"},
			logs:           []int{6711, 12506},
			people:         peopleOf05,
			scheduledFiles: 8, exported: `{"read":76,"imported":76,"files":{"imported":6}}`}
	case "0.6":
		r = release{port: 26180, servers: []int{1, 2, 4}, accounts: 87,
			backupRows: []string{"account 92", "message 92", "room 21", "file 12", "program 8",
				"choice 6", "room_option 2",
				"import_note 7", "shared_mention 1", "provider_link 5", "second_factor 2", "passkey 1",
				"refused_address 1",
				"provider_token 4", "message_layout 5", "bot 1", "restored_room 3", "restored_member 3",
				"bot_option 3", "bot_delivery 1", "provider_standing 5", "scheduled 8", "user_group 1", "mentioned 5"},
			logs:   []int{5892, 22896},
			people: peopleOf06, warning: "yan, zoe",
			scheduledFiles: 12, exported: `{"read":92,"imported":92,"files":{"imported":6},"user_groups":1,"emoji":2}`}
	case "0.7":
		r = release{port: 26200, servers: []int{1, 2, 4}, accounts: 98,
			backupRows: []string{"account 105", "message 108", "room 24", "file 13", "program 11",
				"choice 6", "room_option 2",
				"import_note 7", "shared_mention 1", "provider_link 5", "second_factor 2", "passkey 1",
				"refused_address 1",
				"provider_token 4", "message_layout 5", "bot 1", "restored_room 3", "restored_member 3",
				"bot_option 6", "bot_delivery 1", "provider_standing 5", "scheduled 17", "user_group 3", "mentioned 6",
				"message_layout_key 5", "mentioned_key 4", "unread_thread 3", "scheduled_interval 6",
				"sidebar_section 5", "sidebar_conversation 2", "call_url 1", "missed_mention 1",
				"mail_relay 1", "email 11"},
			logs:   []int{2922, 23669},
			people: peopleOf07, warning: "yan, zoe",
			scheduledFiles: 13, exported: `{"read":108,"imported":108,"files":{"imported":6},"user_groups":3,"emoji":2}`}
	case "0.8":
		r = release{port: 26220, servers: []int{1, 2, 4}, accounts: 99,
			backupRows: []string{"account 106", "message 110", "room 24", "file 13", "program 11",
				"choice 6", "room_option 2",
				"import_note 7", "shared_mention 1", "provider_link 5", "second_factor 2", "passkey 1",
				"refused_address 1",
				"provider_token 4", "message_layout 5", "bot 1", "restored_room 3", "restored_member 3",
				"bot_option 6", "bot_delivery 1", "provider_standing 5", "scheduled 18", "user_group 3", "mentioned 6",
				"message_layout_key 5", "mentioned_key 4", "unread_thread 3", "scheduled_interval 6",
				"sidebar_section 5", "sidebar_conversation 2", "call_url 1", "missed_mention 1",
				"mail_relay 1", "email 11", "mail_invitation 6", "mail_failure 7"},
			restoredRows: map[string]string{"mail_failure 7": "mail_failure 6"},
			logs:         []int{3450, 28248},
			people:       peopleOf08, warning: "yan, zoe",
			scheduledFiles: 13, exported: `{"read":110,"imported":110,"files":{"imported":6},"user_groups":3,"emoji":2}`}
	case "0.9":
		r = release{port: 26240, servers: []int{1, 2, 4}, accounts: 114,
			backupRows: []string{"account 127", "message 175", "room 32", "file 16", "program 18",
				"choice 7", "room_option 2",
				"import_note 9", "shared_mention 1", "provider_link 5", "second_factor 2", "passkey 1",
				"refused_address 1",
				"provider_token 4", "message_layout 6", "bot 11", "restored_room 3", "restored_member 4",
				"bot_option 3", "bot_delivery 2", "provider_standing 6", "scheduled 18", "user_group 3", "mentioned 7",
				"message_layout_key 6", "mentioned_key 4", "unread_thread 4", "scheduled_interval 6",
				"sidebar_section 6", "sidebar_conversation 2", "call_url 1", "missed_mention 1",
				"mail_relay 1", "email 13", "mail_invitation 6", "mail_failure 6",
				"subscription 2", "paused_program 5", "credential_device 6", "single_invite 5", "chosen_setting 2",
				"released_name 1", "report_text 2", "message_blocks 1", "message_blocks_key 1", "slash_command 1",
				"bot_backlog 10", "added_member 3", "invite_rooms 1", "guest_inviter 3", "keywords 2", "profile_zone 1"},
			restoredRows: map[string]string{"mail_failure 6": "mail_failure 5"},
			logs:         []int{4480, 10186, 16331},
			people:       peopleOf09, warning: "yan, zoe",
			scheduledFiles: 13, exported: `{"read":175,"imported":175,"files":{"imported":8},"user_groups":3,"emoji":2}`}
	default:
		panic("release " + name + " needs a case here")
	}
	r.Release = proctest.Named(name)
	return r
}

// eachRelease makes t parallel, and runs a parallel subtest for each release that knows a feature level.
func eachRelease(t *testing.T, level uint8, test func(*testing.T, release)) {
	t.Parallel()
	for _, r := range proctest.Releases(level) {
		t.Run(r.Name, func(t *testing.T) {
			t.Parallel()
			test(t, named(r.Name))
		})
	}
}

// latest makes t parallel, and returns the latest release.
func latest(t *testing.T) release {
	t.Parallel()
	return named(proctest.Latest().Name)
}

// promisedData makes a failing test name the promise that is broken.
func (r release) promisedData(t *testing.T) {
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("BROKEN PROMISE of %s (%s): data stored by it opens whole", r.Name, r.Commit)
		}
	})
}

// commands are those that were built from the release.
func (r release) commands(t *testing.T) binaries { return binaries(r.Commands(t)) }

// No release in testdata is left out of the tests.
func TestEachReleaseIsListed(t *testing.T) {
	dirs, err := os.ReadDir("testdata")
	if err != nil {
		t.Fatal(err)
	}
	for _, dir := range dirs {
		if dir.Name() == "logs" || dir.Name() == "programs" {
			continue
		}
		if !slices.ContainsFunc(proctest.Releases(chat.FirstLevel), func(r proctest.Release) bool {
			return r.Commit == dir.Name()
		}) {
			t.Errorf("testdata/%s is not among the releases: add it to internal/testing/proctest/releases.txt", dir.Name())
		}
	}
}
