package row

import (
	"encoding/binary"

	"parley/core/checksum"
)

// Scan is a faster Decode for callers that read millions of rows. It accepts the same bytes, but overwrites r.Values
// instead of allocating. Key columns are copied. Every other string or blob column is set to the result of calling text
// with its bytes in b.
func (r Row) Scan(b []byte, text func([]byte) string) (rest []byte, ok bool) {
	for i := range r.Table.Columns {
		v := &r.Values[i]
		if r.Table.Columns[i].Kind == Int {
			if len(b) < 8 {
				return nil, false
			}
			v.Int = int64(binary.BigEndian.Uint64(b))
			b = b[8:]
			continue
		}
		n, width := binary.Uvarint(b)
		isPadded := width > 1 && b[width-1] == 0
		if width <= 0 || isPadded || n > uint64(len(b)-width) {
			return nil, false
		}
		b = b[width:]
		if i < r.Table.Key {
			v.Str = string(b[:n])
		} else {
			v.Str = text(b[:n])
		}
		b = b[n:]
	}
	return b, true
}

// AddEncoded is like Add, but takes the canonical encoding of a row of t. It uses buf as scratch space and returns it
// for reuse.
func (d *Digest) AddEncoded(t *Table, encoded, buf []byte) []byte {
	buf = append(Row{Table: t}.appendNamed(buf[:0]), encoded...)
	d.AddHash(checksum.Of(buf))
	return buf
}
