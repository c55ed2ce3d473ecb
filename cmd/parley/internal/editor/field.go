package editor

// Field is a text with the editing keys of line mode, for a program that reads keys and draws by itself.
type Field struct{ line lineBuffer }

// Text is what the field holds.
func (f *Field) Text() string { return f.line.text }

// Pos is where the cursor is, in bytes.
func (f *Field) Pos() int { return f.line.pos }

// MoveTo puts the cursor at pos, or behind the character that pos is in.
func (f *Field) MoveTo(pos int) { f.line.moveTo(pos) }

// Set replaces the text, and puts the cursor at its end.
func (f *Field) Set(text string) { f.line.set(text) }

// Clear empties the field. Ctrl+Y brings the text back.
func (f *Field) Clear() { f.line.remove(0, len(f.line.text)) }

// Insert adds a text at the cursor.
func (f *Field) Insert(text string) { f.line.insert(text) }

// Replace puts a text in the place of what stands between from and the cursor.
func (f *Field) Replace(from int, text string) {
	f.line.text = f.line.text[:from] + text + f.line.text[f.line.pos:]
	f.line.moveTo(from + len(text))
}

// Press does what the key of that name does, if it is one for editing.
func (f *Field) Press(name string) {
	switch name {
	case "left", "ctrl+b":
		f.line.do(keyLeft)
	case "right":
		f.line.do(keyRight)
	case "ctrl+left", "alt+left", "alt+b":
		f.line.do(keyWordLeft)
	case "ctrl+right", "alt+right", "alt+f":
		f.line.do(keyWordRight)
	case "home", "ctrl+a":
		f.line.do(keyHome)
	case "end", "ctrl+e":
		f.line.do(keyEnd)
	case "backspace", "shift+backspace", "ctrl+h":
		f.line.do(keyErase)
	case "delete", "ctrl+d":
		f.line.do(keyDelete)
	case "ctrl+w", "alt+backspace", "ctrl+backspace":
		f.line.do(keyCutWord)
	case "alt+d":
		f.line.do(keyCutNextWord)
	case "ctrl+u":
		f.line.do(keyCutToHome)
	case "ctrl+y":
		f.line.do(keyPutBack)
	}
}
