package bucket

import (
	"encoding/xml"
	"testing"

	"github.com/minio/minio-go/v7/pkg/lifecycle"
)

// A lifecycle rule ends the warning about old versions only if it expires all of them.
func TestWhichLifecycleRulesExpireOldVersions(t *testing.T) {
	const (
		enabled = "<Status>Enabled</Status>"
		expires = "<NoncurrentVersionExpiration><NoncurrentDays>30</NoncurrentDays></NoncurrentVersionExpiration>"
	)
	for text, want := range map[string]bool{
		enabled + expires: true,
		enabled + expires + "<Filter><Prefix>chat/</Prefix></Filter>":                                    true,
		enabled + expires + "<Filter><Prefix>chat/parley-log/</Prefix></Filter>":                         false,
		enabled + expires + "<Prefix>other/</Prefix>":                                                    false,
		enabled + expires + "<Filter><Tag><Key>k</Key><Value>v</Value></Tag></Filter>":                   false,
		enabled + expires + "<Filter><ObjectSizeGreaterThan>9</ObjectSizeGreaterThan></Filter>":          false,
		enabled + "<Expiration><ExpiredObjectDeleteMarker>true</ExpiredObjectDeleteMarker></Expiration>": false,
		"<Status>Disabled</Status>" + expires:                                                            false,
		enabled + "<NoncurrentVersionExpiration><NoncurrentDays>30</NoncurrentDays>" +
			"<NewerNoncurrentVersions>1</NewerNoncurrentVersions></NoncurrentVersionExpiration>": false,
	} {
		var rule lifecycle.Rule
		if err := xml.Unmarshal([]byte("<Rule>"+text+"</Rule>"), &rule); err != nil {
			t.Fatal(err)
		}
		if got := (Location{prefix: "chat"}).hasOldVersionsExpiredBy(rule); got != want {
			t.Errorf("%s expires them: %t", text, got)
		}
	}
}
