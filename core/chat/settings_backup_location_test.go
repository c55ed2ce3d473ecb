package chat

import (
	"strings"
	"testing"
)

// Only an operator sets the backup location, from level 13 on. It survives a restart, and has no credentials.
func TestBackupLocation(t *testing.T) {
	bucket := Set{BackupLocationName, "https://s3.example.com/backups/chat"}
	old := administeredAt(t, Level12)
	equal(t, "an operator below its level", old.operate(bucket).Code, BadSetting)
	old.refused(dev("ada"), bucket, BadSetting)

	w := administeredAt(t, Level13)
	w.refused(dev("ada"), bucket, NotAllowed)
	for _, good := range []string{"/mnt/backups", `D:\backups`, bucket.Value} {
		w.operated(Set{BackupLocationName, good}, OK)
		equal(t, "location", w.reload().Clone().BackupLocation(), good)
	}
	for _, bad := range []string{"", "off", "backups", "/a\nb", "https://id:SECRET@host/b", "/" + strings.Repeat("a", 1000)} {
		set := Set{BackupLocationName, bad}
		w.operated(set, BadSetting)
		equal(t, "the error has the secret", strings.Contains(set.Check().Error(), "SECRET"), false)
	}
	w.refused(dev("ada"), Set{BackupLocationName, "default"}, NotAllowed)
	equal(t, "location", w.reload().BackupLocation(), bucket.Value)
	w.operated(Set{BackupLocationName, "default"}, OK)
	equal(t, "location", w.reload().BackupLocation(), "")
}

// Only an operator's choice ends the expectation of an off-site backup.
func TestOffSiteBackupEndsByAnOperatorsChoice(t *testing.T) {
	w := administeredAt(t, Level13)
	for _, choice := range []Set{{OffSiteBackupName, "off"}, {"backup-every", "off"}, {BackupLocationName, "default"}} {
		w.operated(Set{OffSiteBackupName, "on"}, OK)
		w.do(dev("ada"), choice)
		w.operated(Set{"backup-every", "1d"}, OK)
		equal(t, "after an administrator's "+choice.Name, w.reload().ExpectsOffSiteBackup(), true)
		w.operated(choice, OK)
		equal(t, "after an operator's "+choice.Name, w.reload().ExpectsOffSiteBackup(), false)
	}
	w.operated(Set{OffSiteBackupName, "yes"}, BadSetting)
}
