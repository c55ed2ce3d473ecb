package chat

import (
	"strings"
	"testing"
)

// Only an operator sets the keys for backups. They survive a restart, and a wrong value changes nothing
// and is not repeated.
func TestBackupRecipient(t *testing.T) {
	w := administeredAt(t, Upkeep)
	key := "age1" + strings.Repeat("q", 58)
	w.refused(dev("ada"), Set{"backup-recipient", key}, NotAllowed)
	equal(t, "set", w.operate(Set{"backup-recipient", key + "," + key}).Code, OK)
	w.refused(dev("ada"), Set{"backup-recipient", "off"}, NotAllowed)
	for _, bad := range []string{
		"", key[:61], key + ",", key[:30] + "\n" + key[31:], key + strings.Repeat(","+key, 4), "AGE-SECRET-KEY-1QQ",
	} {
		set := Set{"backup-recipient", bad}
		equal(t, bad, w.operate(set).Code, BadSetting)
		equal(t, "the error has the value", strings.Contains(set.Check().Error(), "SECRET"), false)
	}
	equal(t, "keys", w.reload().BackupRecipient(), key+","+key)
	equal(t, "off", w.operate(Set{"backup-recipient", "off"}).Code, OK)
	equal(t, "keys", w.reload().BackupRecipient(), "")
}
