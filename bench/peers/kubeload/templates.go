package main

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math/bits"
	"math/rand/v2"
	"time"
)

// replicas is the number of neighbouring slots that form one workload. They have the same template and shared variables.
const replicas = 30

const nameAlphabet = "bcdfghjklmnpqrstvwxz2456789"

// alphabets has the choices for each random character of a pattern. The characters '@' spell the object's number instead.
var alphabets = [256]string{'#': "0123456789abcdef", '%': "0123456789", '*': nameAlphabet}

// A template is an object as an API server stored it (bench/kubernetes/templates.py). Copies get other names, ids and times
// of the same length, so they are valid protobuf without being encoded again.
type template struct {
	Key       string
	Versions  []form
	Variables []variable
	keyForm   form
}

type variable struct {
	Text, Pattern string
	Shared        bool
}

// A form is a key or a value, with the offsets of all that differs between copies.
type form struct {
	Value                []byte
	Seconds, Nanoseconds []int
	offsets              [][]int // for each variable
}

// An identity determines an object's names and ids. When an object is deleted, the next generation takes its slot.
type identity struct{ slot, generation int }

func (t *template) locateVariables() error {
	t.keyForm.Value = []byte(t.Key)
	for _, each := range t.Variables {
		if len(each.Text) != len(each.Pattern) {
			return fmt.Errorf("template %s: %q does not have the length of its pattern %q", t.Key, each.Text, each.Pattern)
		}
		t.keyForm.locate(each.Text)
		for i := range t.Versions {
			t.Versions[i].locate(each.Text)
		}
	}
	return nil
}

func (f *form) locate(text string) {
	var offsets []int
	for rest := f.Value; bytes.Contains(rest, []byte(text)); {
		_, rest, _ = bytes.Cut(rest, []byte(text))
		offsets = append(offsets, len(f.Value)-len(rest)-len(text))
	}
	f.offsets = append(f.offsets, offsets)
}

func (t *template) key(id identity) string {
	return string(t.fill(nil, &t.keyForm, id))
}

// value overwrites buffer. The first time in an object is that of its creation; the others are within the last seconds.
func (t *template) value(buffer []byte, id identity, version int, created, now time.Time) []byte {
	form := &t.Versions[version]
	buffer = t.fill(buffer, form, id)
	for i, offset := range form.Seconds {
		seconds := now.Unix() - rand.Int64N(8)
		if i == 0 {
			seconds = created.Unix()
		}
		binary.PutUvarint(buffer[offset:], uint64(seconds))
	}
	for _, offset := range form.Nanoseconds {
		binary.PutUvarint(buffer[offset:], 1000*(300_000+rand.Uint64N(700_000))) // a smaller one would be a shorter varint
	}
	return buffer
}

func (t *template) fill(buffer []byte, form *form, id identity) []byte {
	buffer = append(buffer[:0], form.Value...)
	for i, offsets := range form.offsets {
		if len(offsets) == 0 {
			continue
		}
		text := buffer[offsets[0]:][:len(t.Variables[i].Pattern)]
		t.Variables[i].spell(text, i, id)
		for _, offset := range offsets[1:] {
			copy(buffer[offset:], text)
		}
	}
	return buffer
}

func (v *variable) spell(text []byte, index int, id identity) {
	if v.Shared {
		id = identity{slot: id.slot / replicas}
	}
	random := rand.NewPCG(uint64(id.generation), uint64(id.slot)<<16|uint64(index))
	// The factor is coprime to the alphabet's size. So names look random, but never collide within a workload.
	number := (id.slot + replicas*id.generation) * 8_868_107
	for i, character := range []byte(v.Pattern) {
		if character == '@' {
			text[i] = nameAlphabet[number%len(nameAlphabet)]
			number /= len(nameAlphabet)
		} else if alphabet := alphabets[character]; alphabet != "" {
			choice, _ := bits.Mul64(random.Uint64(), uint64(len(alphabet)))
			text[i] = alphabet[choice]
		}
	}
}

// randomize makes a value incompressible, as encryption at rest does.
func randomize(value []byte) {
	random := rand.NewPCG(rand.Uint64(), rand.Uint64())
	for ; len(value) >= 8; value = value[8:] {
		binary.LittleEndian.PutUint64(value, random.Uint64())
	}
}
