// Package codec implements the binary encoding of commands and of the values that the chat stores in blob columns.
//
// A number is a uvarint in its shortest form, and a signed number is zigzag-encoded first. A text is its length in bytes
// followed by the bytes, and a list is its length followed by its items. A flag is one byte, 0 or 1. Every value has
// exactly one encoding, and decoding rejects all other input.
//
// A type lists its fields once, in a method that takes a [Visitor]. The same method encodes and decodes the value, so the
// two directions cannot disagree:
//
//	func (m *Mark) fields(v *codec.Visitor) {
//		v.Number(&m.Conversation)
//		v.Number(&m.Seq)
//	}
//
// Delta encodings and the fast paths use [Reader] and the Append functions directly.
package codec

// Visitor either encodes or decodes the fields that are passed to its methods, in order. Encoding does not modify the
// fields, so several goroutines may encode the same value.
type Visitor struct {
	In         Reader // the remaining input, when decoding
	Out        []byte // the output so far, when encoding
	isDecoding bool
}

// Encoder returns a Visitor that appends to b.
func Encoder(b []byte) *Visitor { return &Visitor{Out: b} }

// Decoder returns a Visitor that reads from b into fields that are zero. Call In.End afterwards.
func Decoder(b []byte) *Visitor { return &Visitor{In: Reader{Rest: b}, isDecoding: true} }

// Encode returns the encoding of a value, given its fields method.
func Encode(fields func(*Visitor)) string {
	v := Encoder(nil)
	fields(v)
	return string(v.Out)
}

// Decode is the inverse of Encode.
func Decode(encoded string, fields func(*Visitor)) error {
	v := Decoder([]byte(encoded))
	fields(v)
	return v.In.End()
}

// EncodeAll returns the concatenated encodings of the items, without their count.
func EncodeAll[T any](list []T, fields func(*T, *Visitor)) string {
	v := Encoder(nil)
	for i := range list {
		fields(&list[i], v)
	}
	return string(v.Out)
}

// DecodeAll is the inverse of EncodeAll. It stops after the first malformed item, so validate the input by encoding the
// result again.
func DecodeAll[T any](encoded string, fields func(*T, *Visitor)) (list []T) {
	for v := Decoder([]byte(encoded)); len(v.In.Rest) > 0; {
		var item T
		list = append(list, item)
		fields(&list[len(list)-1], v)
	}
	return list
}

// IsDecoding reports whether the visitor sets the fields.
func (v *Visitor) IsDecoding() bool { return v.isDecoding }

// Require makes decoding fail with err unless ok is true. It has no effect on encoding.
func (v *Visitor) Require(ok bool, err error) {
	if !ok {
		v.In.Fail(err)
	}
}

// Number visits unsigned numbers.
func (v *Visitor) Number[N ~uint64](fields ...*N) {
	for _, field := range fields {
		if v.isDecoding {
			*field = N(v.In.Number())
		} else {
			v.Out = AppendNumber(v.Out, uint64(*field))
		}
	}
}

// Signed visits signed numbers.
func (v *Visitor) Signed[N ~int | ~int64](fields ...*N) {
	for _, field := range fields {
		if v.isDecoding {
			*field = N(Unzigzag(v.In.Number()))
		} else {
			v.Out = AppendNumber(v.Out, Zigzag(int64(*field)))
		}
	}
}

// Byte visits a single byte, such as an enum.
func (v *Visitor) Byte[B ~uint8](field *B) {
	if v.isDecoding {
		*field = B(v.In.Byte())
	} else {
		v.Out = append(v.Out, byte(*field))
	}
}

// Flag visits booleans that have one byte each.
func (v *Visitor) Flag(fields ...*bool) {
	for _, field := range fields {
		v.Bits(field)
	}
}

// Bits visits up to eight booleans that share one byte, starting with the lowest bit.
func (v *Visitor) Bits(fields ...*bool) {
	if !v.isDecoding {
		v.Out = append(v.Out, pack(fields))
		return
	}
	bits := v.In.Byte()
	v.Require(bits>>len(fields) == 0, ErrNotCanonical)
	unpack(bits, fields)
}

func pack(fields []*bool) (bits byte) {
	for i, field := range fields {
		if *field {
			bits |= 1 << i
		}
	}
	return bits
}

func unpack(bits byte, fields []*bool) {
	for i, field := range fields {
		*field = bits>>i&1 != 0
	}
}

// Text visits strings, which may contain any bytes.
func (v *Visitor) Text[S ~string](fields ...*S) {
	for _, field := range fields {
		if v.isDecoding {
			*field = S(v.In.Text())
		} else {
			v.Out = AppendText(v.Out, string(*field))
		}
	}
}

// NonEmptyText visits a string that is only encoded if it is not empty.
func (v *Visitor) NonEmptyText[S ~string](field *S) {
	v.Text(field)
	v.Require(*field != "", ErrNotCanonical)
}

// Array visits a fixed number of bytes, such as a hash. field must be a slice of the whole array, such as c.Hash[:].
func (v *Visitor) Array(field []byte) {
	if v.isDecoding {
		copy(field, v.In.Take(len(field)))
	} else {
		v.Out = append(v.Out, field...)
	}
}

// List visits the length of a list and returns it. The caller must then visit each item. minItemBytes is the size of the
// shortest encoded item, and limits what a corrupt length can allocate. An empty list decodes as nil.
func (v *Visitor) List[T any](list *[]T, minItemBytes int) int {
	if !v.isDecoding {
		v.Out = AppendNumber(v.Out, uint64(len(*list)))
	} else if n := v.In.count(minItemBytes); n > 0 {
		*list = make([]T, n)
	}
	return len(*list)
}

// NumberList visits a list of unsigned numbers.
func (v *Visitor) NumberList[N ~uint64](list *[]N) {
	for i := range v.List(list, 1) {
		v.Number(&(*list)[i])
	}
}

// TextList visits a list of strings.
func (v *Visitor) TextList(list *[]string) {
	for i := range v.List(list, 1) {
		v.Text(&(*list)[i])
	}
}

// OptionalByte visits a byte that was added to the end of a released encoding. It is omitted if it is zero, so that older
// values keep their encoding. Decoding accepts values up to limit.
func (v *Visitor) OptionalByte[B ~uint8](field *B, limit B) {
	if v.isDecoding {
		*field = B(v.In.OptionalByte(byte(limit)))
	} else {
		v.Out = AppendOptionalByte(v.Out, byte(*field))
	}
}

// OptionalBits is like Bits, but omits the byte if all booleans are false. See OptionalByte.
func (v *Visitor) OptionalBits(fields ...*bool) {
	bits := pack(fields)
	v.OptionalByte(&bits, byte(1)<<len(fields)-1)
	if v.isDecoding {
		unpack(bits, fields)
	}
}

// OptionalText visits a string that ends the encoding, and is omitted if it is empty. See OptionalByte.
func (v *Visitor) OptionalText[S ~string](field *S) {
	if *field != "" || len(v.In.Rest) > 0 {
		v.NonEmptyText(field)
	}
}
