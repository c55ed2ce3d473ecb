package settingtext

import "regexp"

// AbbreviateKeys shortens the post-quantum keys in a text, which have 1,959 characters, for display.
func AbbreviateKeys(text string) string { return longKey.ReplaceAllString(text, "$1…$2") }

var longKey = regexp.MustCompile(`(age1pq1\w{16})\w{100,}(\w{8})`)
