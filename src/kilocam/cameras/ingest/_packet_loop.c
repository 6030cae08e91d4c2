/* `PieceScanner._piece` of packet_scanner.py, without a Python object for each packet.
 *
 * The Python method is the reference, and the names here are its names. Change both together:
 * tests/property/cameras/ingest/test_compiled_loop.py compares them.
 *
 * The scanner and the meter inherit their numbers from the two types of this module, so C and Python
 * use the same memory. Rare cases call their Python methods: foreign packets, RTCP, key frames,
 * unknown slice headers.
 *
 * The data is untrusted. It is read in four places, and each states its bound: `read_packet`,
 * `payload_offset`, `find_slice` and `copy_slice_head`.
 */
#include "../../core/compiled.h"
#include <math.h>

#define MASK 0xFFFFFFFFLL
#define HALF 0x80000000LL
enum { HEAD_SIZE = 16, SETS_BYTES = 4096, DOLLAR = 0x24, RTCP_FIRST = 192, RTCP_LAST = 223 };
enum { NEED_MORE, FULL, NO_PACKET, GO_ON };             /* why a piece ended, unless it goes on */
enum { SLICE_SEEN, SLICE_EXPECTED, KEY_EXPECTED };      /* slice_search */
enum { UNDECIDED, OTHER, KEY, BEGIN };                  /* frame_complexity.py */
enum { FLAG_KEY = 1, FLAG_DISCONTINUITY = 2, FLAG_LOST = 4, FLAG_VALUES = 16 }; /* PieceFlag */
enum { IS_CHANNEL = 1, IS_SLICE = 2, IS_FRAGMENT = 4, IS_PART = 8, IS_SILENT = 16 }; /* byte_kinds */
enum { LAYOUT_BYTES = 16, PACKED_LAYOUT_BYTES = 2 * LAYOUT_BYTES + 1, MAX_QP = 87 }; /* slice_qp.py */
enum { MAX_LAYOUTS = 8, PIECE_FIELDS = 12 };

#define NAMES(X) \
    X(_activity_meter) X(_belongs) X(_end_gop) X(_is_new) X(_newest) X(_read_report) X(_reader) \
    X(classify) X(known_layouts)
static struct { NAMES(DECLARE) } names;

/* ---- The state ---- */

typedef struct { /* ScannerState */
    PyObject_HEAD
    Int reference, reports, piece_limit, limit, jump, back, plain_type, marked_type;
    Int expected, last_ts, last_type, slice_search, au_bytes, flags, extended, gop_frames;
} Scanner;

typedef struct { /* SamplerState */
    PyObject_HEAD
    Int skip, skip_total, stride, frames, qp, sampled;
    double bits, onset;
    char pending;
    bool has_layouts; /* the rest is a copy of the reader's `known_layouts`, until `classify` runs */
    int init_qp, layout_count;
    uint8_t layouts[MAX_LAYOUTS][PACKED_LAYOUT_BYTES];
} Meter;

static PyMemberDef scanner_members[] = {
    PRIVATE(Scanner, reference), PRIVATE(Scanner, reports), PRIVATE(Scanner, limit),
    PRIVATE(Scanner, piece_limit), PRIVATE(Scanner, jump), PRIVATE(Scanner, back),
    PRIVATE(Scanner, plain_type), PRIVATE(Scanner, marked_type), PRIVATE(Scanner, expected),
    PRIVATE(Scanner, last_ts), PRIVATE(Scanner, last_type), PRIVATE(Scanner, slice_search),
    PRIVATE(Scanner, au_bytes), PRIVATE(Scanner, flags), PRIVATE(Scanner, extended),
    PRIVATE(Scanner, gop_frames), {0},
};
static PyMemberDef meter_members[] = {
    PRIVATE(Meter, skip_total), PRIVATE(Meter, stride), PRIVATE(Meter, frames), PRIVATE(Meter, qp),
    {"skip", T_LONGLONG, offsetof(Meter, skip)}, {"sampled", T_LONGLONG, offsetof(Meter, sampled)},
    {"_bits", T_DOUBLE, offsetof(Meter, bits)}, {"_onset", T_DOUBLE, offsetof(Meter, onset)},
    {"pending", T_BOOL, offsetof(Meter, pending)}, {0},
};
static PyTypeObject *scanner_type, *meter_type;

typedef struct { /* the arguments of `scan_piece` */
    PyObject *piece_type, *flag_values, *scanner, *data, *pieces;
    Scanner *state;       /* of `scanner` */
    const uint8_t *kinds; /* 256 entries */
    const uint8_t *bytes; /* of `data` */
    Int length, header;
} Input;

typedef struct { /* _Scan */
    Int expected, last_ts, last_type, slice_search, au_bytes, flags;
    Int start, pos, size, before, packets, frames, flags_before_loss;
    Int au_start, au_ts, first_ts, key_ts, key_offset, loss_at;
} Scan;

typedef struct {
    Int start_of_frame, following, b0, b1, seq, ts;
} Packet;

static Scan begin_scan(const Scanner *state, Int start, Int size) {
    return (Scan){
        .expected = state->expected, .last_ts = state->last_ts, .before = state->last_ts,
        .last_type = state->last_type, .slice_search = state->slice_search,
        .au_bytes = state->au_bytes, .flags = state->flags, .flags_before_loss = state->flags,
        .start = start, .pos = start, .au_start = start, .size = size,
        .au_ts = -1, .first_ts = -1, .key_ts = -1, .key_offset = -1, .loss_at = -1,
    };
}

/* Bytes of the current access unit so far. */
static Int au_size(const Scan *s) { return s->au_bytes + s->pos - s->au_start; }

static void store_scan(Scanner *state, const Scan *s) {
    state->expected = s->expected, state->last_ts = s->last_ts, state->last_type = s->last_type;
    state->slice_search = s->slice_search, state->au_bytes = au_size(s);
    state->flags = s->pos == s->start ? s->flags : 0;
}

/* ---- Activity: frame_complexity.py, and the usual slices of h264_ and h265_activity.py ---- */

static uint64_t big_endian(const uint8_t *bytes, int count) {
    uint64_t value = 0;
    for (int i = 0; i < count; i++) value = value << 8 | bytes[i];
    return value;
}

static void add_frame_size(Meter *m, Int size) {
    double bits = log2((double)size) + (double)m->qp / 6;
    if (m->frames == 1) m->onset = pow(2.0, bits);
    m->bits += bits;
    m->sampled++;
    m->pending = false;
}

static void clear_samples(Meter *m) {
    if (m) m->sampled = 0, m->bits = m->onset = 0;
}

/* Copy the start of the slice in a payload, and return its bytes; 0 if the payload has none.
 * A fragment (RFC 6184 section 5.8, RFC 7798 section 4.4.3) gets the NAL header of its slice.
 * Bound: at most the payload's `length` bytes, which are more than `header` (1 or 2). */
static int copy_slice_head(const Input *in, const uint8_t *payload, Int length, uint8_t *head) {
    bool is_h265 = in->header == 2, is_fragment = !(in->kinds[payload[0]] & IS_SLICE);
    int count = length - is_fragment < LAYOUT_BYTES ? length - is_fragment : LAYOUT_BYTES;
    memcpy(head, payload + is_fragment, count);
    if (!is_fragment) return is_h265 && !payload[1] ? 0 : count; /* 0: a start code (quirk 30) */
    uint8_t part = payload[in->header];
    head[0] = is_h265 ? (payload[0] & 0x81) | (part & 63) << 1 : (payload[0] & 0xE0) | (part & 31);
    if (is_h265) head[1] = payload[1];
    return part & 0x80 ? count : 0;
}

/* `_plain_start`: end the `count` bytes of `head` at an emulation prevention, and pad with zeros. */
static int keep_plain_start(uint8_t *head, int count) {
    for (int i = 2; i < count; i++)
        if (head[i] == 3 && !head[i - 1] && !head[i - 2]) count = i;
    memset(head + count, 0, LAYOUT_BYTES - count);
    return count;
}

static bool has_layout(const uint8_t *head, const uint8_t *mask, const uint8_t *pattern) {
    uint8_t difference = 0;
    for (int i = 0; i < LAYOUT_BYTES; i++) difference |= (head[i] & mask[i]) ^ pattern[i];
    return !difference;
}

static int bit_at(const uint8_t *head, int at) { return head[at / 8] >> (7 - at % 8) & 1; }

/* The Exp-Golomb code at a bit of `head`; -1 if it is too long for `bits` or for a quantiser. */
static Int golomb_code(const uint8_t *head, int bits, int at) {
    int zeros = 0;
    while (at + zeros < bits && !bit_at(head, at + zeros)) zeros++;
    if (zeros > 16 || at + 2 * zeros >= bits) return -1;
    Int value = 0;
    for (int i = zeros; i <= 2 * zeros; i++) value = value << 1 | bit_at(head, at + i);
    return value - 1;
}

static void copy_layouts(Meter *m) {
    PyObject *reader = get((PyObject *)m, names._reader);
    PyObject *known = reader && reader != Py_None ? get(reader, names.known_layouts) : NULL;
    const char *packed;
    Py_ssize_t length;
    m->has_layouts = true, m->layout_count = 0;
    if (known && PyArg_ParseTuple(known, "iy#", &m->init_qp, &packed, &length)) {
        length /= PACKED_LAYOUT_BYTES;
        m->layout_count = length < MAX_LAYOUTS ? length : MAX_LAYOUTS;
        memcpy(m->layouts, packed, m->layout_count * PACKED_LAYOUT_BYTES);
    }
    Py_XDECREF(known);
    Py_XDECREF(reader);
}

/* `SliceHeaderCache.code` and the reader's `qp`; negative if the layout is unknown. */
static Int known_qp(Meter *m, const uint8_t *head, int count) {
    if (!m->has_layouts) copy_layouts(m);
    for (int i = 0; i < m->layout_count; i++) {
        const uint8_t *layout = m->layouts[i];
        if (!has_layout(head, layout, layout + LAYOUT_BYTES)) continue;
        Int code = golomb_code(head, 8 * count, layout[2 * LAYOUT_BYTES]);
        return code < 0 ? -1 : m->init_qp + (code & 1 ? (code + 1) / 2 : -code / 2);
    }
    return -1;
}

/* `ComplexitySampler._slice` for a known layout; false leaves the slice to `classify`. */
static bool sample_slice(const Input *in, Meter *m, const uint8_t *payload, Int length) {
    uint8_t head[LAYOUT_BYTES];
    int count = keep_plain_start(head, copy_slice_head(in, payload, length, head));
    Int qp = count ? known_qp(m, head, count) : -1;
    if (qp < 0 || qp > MAX_QP) return false;
    m->frames += m->skip_total + 1;
    m->skip_total = m->skip = m->stride - 1;
    m->qp = qp;
    m->pending = true;
    return true;
}

/* ---- The packet loop ---- */

/* Bound: the caller has checked that HEAD_SIZE bytes follow `pos`. */
static Packet read_packet(const Input *in, Int pos) {
    const uint8_t *head = in->bytes + pos;
    return (Packet){
        .start_of_frame = big_endian(head, 2), .following = pos + 4 + big_endian(head + 2, 2),
        .b0 = head[4], .b1 = head[5], .seq = big_endian(head + 6, 2), .ts = big_endian(head + 8, 4),
    };
}

/* `_header_end`, from the start of the data. The result may lie beyond the packet and the data.
 * Bound: the header of an extension is read only if it is inside the data. */
static Int payload_offset(const Input *in, Int pos, Int b0) {
    Int at = pos + HEAD_SIZE + 4 * (b0 & 15);
    if (b0 & 0x10 && at + 4 <= in->length) at += 4 + 4 * big_endian(in->bytes + at + 2, 2);
    return at;
}

/* Look for the first slice of the access unit in a packet.
 * Bound: the packet is complete, and `header` + 1 bytes are read only if its payload has them. */
static void find_slice(const Input *in, Meter *m, Scan *s, const Packet *p) {
    Int at = payload_offset(in, s->pos, p->b0);
    if (at + in->header < p->following) {
        const uint8_t *payload = in->bytes + at;
        int kind = in->kinds[payload[0]];
        if (kind & IS_SLICE || (kind & IS_FRAGMENT && in->kinds[payload[in->header]] & IS_PART)) {
            bool is_skipped = m->skip;
            m->skip -= is_skipped;
            if (is_skipped || sample_slice(in, m, payload, p->following - at)) {
                s->slice_search = SLICE_SEEN;
                return;
            }
        }
        if (kind & IS_SILENT) return;
    }
    Int result = call((PyObject *)m, names.classify, "(OLL)", in->data, at, p->following);
    m->has_layouts = false;
    if (result == UNDECIDED) return;
    if (result != OTHER && s->slice_search == SLICE_EXPECTED && s->key_offset < 0) {
        s->key_offset = s->au_start - s->start;
        s->key_ts = p->ts;
        s->flags |= FLAG_KEY;
    }
    s->slice_search = result == BEGIN ? KEY_EXPECTED : SLICE_SEEN;
}

static bool belongs(const Input *in, const Scan *s, const Packet *p) {
    return call(in->scanner, names._belongs, "(OLLLL)", in->data, s->pos, p->following,
                s->expected, s->last_ts);
}

static bool is_new_frame(const Input *in, const Scan *s, const Packet *p) {
    if (p->ts != s->last_ts && !s->slice_search) return true;
    if (p->ts == s->last_ts && s->last_type != in->state->marked_type) return false;
    return call(in->scanner, names._is_new, "(OLLLL)", in->data, s->pos, s->slice_search,
                au_size(s), p->ts - s->last_ts);
}

/* Begin an access unit; false if it belongs to the next piece. */
static bool begin_frame(const Input *in, Meter *m, Scan *s, Int ts) {
    Int age = (ts - s->first_ts) & MASK, step = (ts - s->last_ts) & MASK;
    if (s->first_ts >= 0 && in->state->piece_limit < age && age < HALF) return false;
    if (s->last_ts >= 0 && in->state->jump < step && step < in->state->back) {
        if (s->pos > s->start) return false;
        s->flags |= FLAG_DISCONTINUITY;
    }
    s->frames++;
    if (m) {
        if (m->pending) add_frame_size(m, au_size(s));
        s->slice_search = SLICE_EXPECTED;
    }
    s->au_start = s->pos, s->au_bytes = 0, s->last_ts = ts;
    return true;
}

/* Follow a complete packet on the reference track's channel; false if it begins the next piece. */
static bool follow_track(const Input *in, Meter *m, Scan *s, const Packet *p) {
    if (p->seq != (s->expected & 0xFFFF)) {
        if (!belongs(in, s, p)) return true;
        if (s->expected >= 0) {
            s->loss_at = s->pos, s->flags_before_loss = s->flags;
            s->flags |= FLAG_LOST;
        }
    }
    if (s->last_type == in->state->marked_type || p->ts != s->au_ts) {
        if (p->b1 != in->state->plain_type && p->b1 != in->state->marked_type && !belongs(in, s, p)) {
            /* Geovision numbers RTCP like video (quirk 25). */
            if (p->b1 < RTCP_FIRST || p->b1 > RTCP_LAST) s->expected = p->seq + 1;
            return true;
        }
        if (is_new_frame(in, s, p)) {
            if (!begin_frame(in, m, s, p->ts)) return false;
        } else if (p->ts != s->last_ts) { /* parameter sets had the previous frame's timestamp */
            s->last_ts = p->ts;
            if (s->key_offset == s->au_start - s->start) s->key_ts = p->ts;
        }
        if (s->first_ts < 0) s->first_ts = p->ts;
        s->au_ts = p->ts;
    }
    s->last_type = p->b1;
    if (s->slice_search && m) find_slice(in, m, s, p);
    s->expected = p->seq + 1;
    return true;
}

/* Add the next packet to the piece and return GO_ON, or return why the piece ends. */
static int scan_packet(const Input *in, Meter *m, Scan *s) {
    if (s->size - s->pos < HEAD_SIZE) return NEED_MORE;
    Packet p = read_packet(in, s->pos);
    bool is_channel =
        p.start_of_frame >> 8 == DOLLAR && in->kinds[p.start_of_frame & 0xFF] & IS_CHANNEL;
    if (!is_channel || (p.b0 & 0xC0) != 0x80) return NO_PACKET;
    if (p.following > s->size) return NEED_MORE;
    if (p.start_of_frame == in->state->reference) {
        if (!follow_track(in, m, s, &p)) return FULL;
    } else if (p.start_of_frame == in->state->reports) {
        call(in->scanner, names._read_report, "(OLL)", in->data, s->pos + 4, p.following);
    }
    s->packets++;
    s->pos = p.following;
    return GO_ON;
}

/* ---- The end of a piece ---- */

/* Whether the piece ends with parameter sets that have the timestamp of the previous frame. */
static bool awaits_key_frame(const Input *in, const Scan *s) {
    return s->slice_search == KEY_EXPECTED && s->key_offset == s->au_start - s->start &&
           s->pos - s->au_start < SETS_BYTES &&
           s->last_ts == call(in->scanner, names._newest, "(OLLL)", in->data, s->start,
                              s->au_start, s->before);
}

static Int signed_step(Int earlier, Int later) {
    Int step = (later - earlier) & MASK;
    return step >= HALF ? step - MASK - 1 : step;
}

static void append_piece(const Input *in, Meter *m, Scan *s) {
    Int first = 0, newest = 0, key = 0;
    if (s->first_ts >= 0) {
        first = s->first_ts;
        if (s->before >= 0) first = in->state->extended + signed_step(s->before, s->first_ts);
        newest = first + signed_step(s->first_ts, s->last_ts);
        in->state->gop_frames += s->frames;
        if (s->key_offset >= 0) {
            key = first + signed_step(s->first_ts, s->key_ts);
            if (!call(in->scanner, names._end_gop, "(LLL)", key, newest, s->before))
                s->key_offset = -1, key = 0, s->flags &= ~FLAG_KEY;
        }
        in->state->extended = newest;
    }
    if (PyErr_Occurred()) return;
    Int sampled = m ? m->sampled : 0;
    PyObject *fields[PIECE_FIELDS] = {
        PySequence_GetSlice(in->data, s->start, s->pos), PyBool_FromLong(s->first_ts >= 0),
        PyLong_FromLongLong(first), PyLong_FromLongLong(newest), PyLong_FromLongLong(s->key_offset),
        PyLong_FromLongLong(key), Py_XNewRef(PyTuple_GetItem(in->flag_values, s->flags)),
        PyLong_FromLongLong(s->packets), PyLong_FromLongLong(s->frames),
        PyFloat_FromDouble(sampled ? sampled * pow(2.0, m->bits / sampled) : 0),
        PyLong_FromLongLong(sampled), PyFloat_FromDouble(m ? m->onset : 0),
    };
    clear_samples(m);
    PyObject *piece = new_named_tuple(in->piece_type, fields, PIECE_FIELDS);
    if (piece) PyList_Append(in->pieces, piece);
    Py_XDECREF(piece);
}

/* Scan one piece from `*pos`, and move `*pos` to its end; returns why it ended. */
static int scan(const Input *in, Meter *m, Int *pos, Int size) {
    Scan s;
    int stop;
    for (;;) {
        s = begin_scan(in->state, *pos, size);
        do stop = scan_packet(in, m, &s);
        while (stop == GO_ON && !PyErr_Occurred());
        if (s.loss_at == s.pos) s.flags = s.flags_before_loss; /* the next piece has the loss */
        if (stop != NEED_MORE || !awaits_key_frame(in, &s)) break;
        clear_samples(m);
        if (s.au_start == s.start) return NEED_MORE;
        size = s.au_start; /* again, without the parameter sets */
    }
    store_scan(in->state, &s);
    if (s.pos > s.start) append_piece(in, m, &s);
    *pos = s.pos;
    return stop;
}

/* ---- The module; _packet_loop.pyi describes the arguments ---- */

static bool are_valid(const Input *in, Int pos, Int size) {
    return (in->header == 1 || in->header == 2) && 0 <= pos && pos <= size && size <= in->length &&
           PyTuple_Size(in->flag_values) == FLAG_VALUES && PyList_Check(in->pieces) &&
           PyObject_TypeCheck(in->scanner, scanner_type) && is_tuple_type(in->piece_type);
}

static PyObject *scan_piece(PyObject *Py_UNUSED(module), PyObject *const *given, Py_ssize_t count) {
    if (count != 9 || PyBytes_Size(given[2]) != 256 || !PyBytes_Check(given[5]))
        return PyErr_Format(PyExc_TypeError, "scan_piece has wrong arguments");
    Input in = {
        .piece_type = given[0], .flag_values = given[1],
        .kinds = (const uint8_t *)PyBytes_AsString(given[2]), .header = PyLong_AsLongLong(given[3]),
        .scanner = given[4], .state = (Scanner *)given[4], .data = given[5], .pieces = given[8],
        .bytes = (const uint8_t *)PyBytes_AsString(given[5]), .length = PyBytes_Size(given[5]),
    };
    Int pos = PyLong_AsLongLong(given[6]), size = PyLong_AsLongLong(given[7]);
    if (!are_valid(&in, pos, size))
        return PyErr_Format(PyExc_ValueError, "an argument of scan_piece is out of range");
    PyObject *meter = get(in.scanner, names._activity_meter);
    if (meter == Py_None) Py_CLEAR(meter);
    if (meter && !PyObject_TypeCheck(meter, meter_type))
        PyErr_SetString(PyExc_TypeError, "the meter is no ComplexitySampler");
    int stop = PyErr_Occurred() ? NEED_MORE : scan(&in, (Meter *)meter, &pos, size);
    Py_XDECREF(meter);
    return PyErr_Occurred() ? NULL : Py_BuildValue("Li", pos, stop);
}

static PyMethodDef functions[] = {FAST_FUNCTION(scan_piece), {0}};
static PyModuleDef definition = {
    PyModuleDef_HEAD_INIT, .m_name = "_packet_loop", .m_size = -1, .m_methods = functions,
};

PyMODINIT_FUNC PyInit__packet_loop(void) {
    NAMES(INTERN)
    PyObject *module = new_module(&definition);
    if (!module) return NULL;
    scanner_type = add_type(module, "_packet_loop.ScannerState", sizeof(Scanner), scanner_members);
    meter_type = add_type(module, "_packet_loop.SamplerState", sizeof(Meter), meter_members);
    if (PyErr_Occurred()) Py_CLEAR(module);
    return module;
}
