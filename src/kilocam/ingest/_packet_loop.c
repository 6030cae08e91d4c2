/* `PieceScanner._piece` of packet_scanner.py, without a Python object for each packet.
 *
 * The Python method is the reference, and the names here are its names. Change both together:
 * tests/property/ingest/test_compiled_loop.py compares them.
 *
 * The state stays in the Python objects. It is loaded before a piece and stored after it. Rare
 * cases call their Python methods: foreign packets, RTCP, key frames, unknown slice headers.
 *
 * The data is untrusted. It is read in four places, and each states its bound: `read_packet`,
 * `payload_offset`, `find_slice` and `copy_slice_head`.
 *
 * After an exception the helpers do nothing and return 0, so callers check only once, at the end.
 */
#define Py_LIMITED_API 0x030B0000
#define PY_SSIZE_T_CLEAN
#include <Python.h>
#include <math.h>
#include <stdbool.h>
#include <stdint.h>
#include <string.h>

typedef long long Int;

#define MASK 0xFFFFFFFFLL
#define HALF 0x80000000LL
enum { HEAD_SIZE = 16, SETS_BYTES = 4096, DOLLAR = 0x24, RTCP_FIRST = 192, RTCP_LAST = 223 };
enum { NEED_MORE, FULL, NO_PACKET, GO_ON };             /* why a piece ended, unless it goes on */
enum { SLICE_SEEN, SLICE_EXPECTED, KEY_EXPECTED };      /* slice_search */
enum { UNDECIDED, OTHER, KEY, BEGIN };                  /* frame_complexity.py */
enum { FLAG_KEY = 1, FLAG_DISCONTINUITY = 2, FLAG_LOST = 4, FLAG_VALUES = 16 }; /* PieceFlag */
enum { IS_CHANNEL = 1, IS_SLICE = 2, IS_FRAGMENT = 4, IS_PART = 8, IS_SILENT = 16 }; /* byte_kinds */
enum { LAYOUT_BYTES = 16, PACKED_LAYOUT_BYTES = 2 * LAYOUT_BYTES + 1, MAX_QP = 87 }; /* slice_qp.py */

/* ---- Attributes and methods of Python objects ---- */

#define NAMES(X) \
    X(_activity_meter) X(_au_bytes) X(_back) X(_belongs) X(_bits) X(_end_gop) X(_expected) \
    X(_extended) X(_flags) X(_frames) X(_gop_frames) X(_is_new) X(_jump) X(_last_ts) \
    X(_last_type) X(_limit) X(_newest) X(_onset) X(_qp) X(_read_report) X(_reader) X(_reference) \
    X(_reports) X(_skip_total) X(_slice_search) X(_stride) X(_types) X(_usual_step) X(classify) \
    X(known_layouts) X(pending) X(sampled) X(skip)
#define DECLARE(name) PyObject *name;
static struct { NAMES(DECLARE) } names;

static PyObject *get(PyObject *object, PyObject *name) {
    return PyErr_Occurred() ? NULL : PyObject_GetAttr(object, name);
}

/* `set` and `to_int` release the reference to `value`. */
static void set(PyObject *object, PyObject *name, PyObject *value) {
    if (!PyErr_Occurred()) PyObject_SetAttr(object, name, value);
    Py_XDECREF(value);
}

static Int to_int(PyObject *value) {
    Int number = value ? PyLong_AsLongLong(value) : 0;
    Py_XDECREF(value);
    return PyErr_Occurred() ? 0 : number;
}

static Int get_int(PyObject *object, PyObject *name) { return to_int(get(object, name)); }

static void set_int(PyObject *object, PyObject *name, Int value) {
    set(object, name, PyLong_FromLongLong(value));
}

static double get_float(PyObject *object, PyObject *name) {
    PyObject *value = get(object, name);
    double number = value ? PyFloat_AsDouble(value) : 0;
    Py_XDECREF(value);
    return number;
}

/* Call a method that returns a number or a bool; `format` describes the tuple of its arguments. */
static Int call(PyObject *object, PyObject *name, const char *format, ...) {
    PyObject *method = get(object, name);
    if (!method) return 0;
    va_list values;
    va_start(values, format);
    PyObject *arguments = Py_VaBuildValue(format, values);
    va_end(values);
    PyObject *result = arguments ? PyObject_CallObject(method, arguments) : NULL;
    Py_XDECREF(arguments);
    Py_DECREF(method);
    return to_int(result);
}

/* ---- The state ---- */

typedef struct { /* the arguments of `scan_piece` */
    PyObject *piece_type, *flag_values, *scanner, *data, *pieces;
    const uint8_t *kinds; /* 256 entries */
    const uint8_t *bytes; /* of `data` */
    Int length, header;
} Input;

typedef struct { /* ComplexitySampler */
    PyObject *object; /* NULL if the track has none */
    Int skip, skip_total, stride, frames, qp, sampled, pending;
    double bits, onset;
    PyObject *layouts; /* of its reader; NULL until they are needed */
} Meter;

typedef struct { /* the local variables of `_piece` */
    Int reference, reports, limit, jump, back, usual_step, plain_type, marked_type;
    Int expected, last_ts, last_type, slice_search, au_bytes, flags;
    Int start, pos, size, before, packets, frames, flags_before_loss;
    Int au_start, au_ts, first_ts, key_ts, key_offset, usual_range, loss_at;
} Scan;

typedef struct {
    Int start_of_frame, following, b0, b1, seq, ts;
} Packet;

static void load_meter(Meter *m) {
    m->skip = get_int(m->object, names.skip);
    m->skip_total = get_int(m->object, names._skip_total);
    m->stride = get_int(m->object, names._stride);
    m->frames = get_int(m->object, names._frames);
    m->qp = get_int(m->object, names._qp);
    m->sampled = get_int(m->object, names.sampled);
    m->pending = get_int(m->object, names.pending);
    m->bits = get_float(m->object, names._bits);
    m->onset = get_float(m->object, names._onset);
    Py_CLEAR(m->layouts);
}

static void store_meter(const Meter *m) {
    set_int(m->object, names.skip, m->skip);
    set_int(m->object, names._skip_total, m->skip_total);
    set_int(m->object, names._frames, m->frames);
    set_int(m->object, names._qp, m->qp);
    set_int(m->object, names.sampled, m->sampled);
    set(m->object, names.pending, PyBool_FromLong(m->pending));
    set(m->object, names._bits, PyFloat_FromDouble(m->bits));
    set(m->object, names._onset, PyFloat_FromDouble(m->onset));
}

static void load_types(const Input *in, Scan *s) {
    PyObject *types = get(in->scanner, names._types);
    if (types) PyArg_ParseTuple(types, "LL", &s->plain_type, &s->marked_type);
    Py_XDECREF(types);
}

static void begin_scan(const Input *in, Scan *s, Int start, Int size) {
    *s = (Scan){
        .reference = get_int(in->scanner, names._reference),
        .reports = get_int(in->scanner, names._reports),
        .limit = get_int(in->scanner, names._limit),
        .jump = get_int(in->scanner, names._jump),
        .back = get_int(in->scanner, names._back),
        .usual_step = get_int(in->scanner, names._usual_step),
        .expected = get_int(in->scanner, names._expected),
        .last_ts = get_int(in->scanner, names._last_ts),
        .last_type = get_int(in->scanner, names._last_type),
        .slice_search = get_int(in->scanner, names._slice_search),
        .au_bytes = get_int(in->scanner, names._au_bytes),
        .flags = get_int(in->scanner, names._flags),
        .start = start, .pos = start, .au_start = start, .size = size,
        .au_ts = -1, .first_ts = -1, .key_ts = -1, .key_offset = -1, .usual_range = -1,
        .loss_at = -1,
    };
    s->before = s->last_ts;
    s->flags_before_loss = s->flags;
    load_types(in, s);
}

static PyObject *new_flags(const Input *in, Int flags) {
    return Py_XNewRef(PyTuple_GetItem(in->flag_values, flags));
}

/* Bytes of the current access unit so far. */
static Int au_size(const Scan *s) { return s->au_bytes + s->pos - s->au_start; }

static void store_scan(const Input *in, const Scan *s) {
    set_int(in->scanner, names._expected, s->expected);
    set_int(in->scanner, names._last_ts, s->last_ts);
    set_int(in->scanner, names._last_type, s->last_type);
    set_int(in->scanner, names._slice_search, s->slice_search);
    set_int(in->scanner, names._au_bytes, au_size(s));
    set(in->scanner, names._flags, new_flags(in, s->pos == s->start ? s->flags : 0));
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

static void clear_samples(Meter *m) { m->sampled = 0, m->bits = m->onset = 0; }

/* Copy the start of the slice in a payload; false if the payload has none, or a short one.
 * A fragment (RFC 6184 section 5.8, RFC 7798 section 4.4.3) gets the NAL header of its slice.
 * Bound: at most LAYOUT_BYTES + 1 of the payload's `length` bytes, and `header` is 1 or 2. */
static bool copy_slice_head(const Input *in, const uint8_t *payload, Int length, uint8_t *head) {
    if (length <= LAYOUT_BYTES) return false;
    bool is_h265 = in->header == 2;
    if (in->kinds[payload[0]] & IS_SLICE) {
        memcpy(head, payload, LAYOUT_BYTES);
        return !is_h265 || payload[1] != 0; /* or it is a start code (quirk 30) */
    }
    uint8_t part = payload[in->header];
    memcpy(head, payload + 1, LAYOUT_BYTES);
    head[0] = is_h265 ? (payload[0] & 0x81) | (part & 63) << 1 : (payload[0] & 0xE0) | (part & 31);
    if (is_h265) head[1] = payload[1];
    return part & 0x80;
}

static bool has_layout(const uint8_t *head, const uint8_t *mask, const uint8_t *pattern) {
    uint8_t difference = 0;
    for (int i = 0; i < LAYOUT_BYTES; i++) difference |= (head[i] & mask[i]) ^ pattern[i];
    return !difference;
}

static int bit_at(const uint8_t *head, int at) { return head[at / 8] >> (7 - at % 8) & 1; }

/* The Exp-Golomb code at a bit of `head`; -1 if it is too long for the head or for a quantiser. */
static Int golomb_code(const uint8_t *head, int at) {
    int zeros = 0;
    while (at + zeros < 8 * LAYOUT_BYTES && !bit_at(head, at + zeros)) zeros++;
    if (zeros > 16 || at + 2 * zeros >= 8 * LAYOUT_BYTES) return -1;
    Int value = 0;
    for (int i = zeros; i <= 2 * zeros; i++) value = value << 1 | bit_at(head, at + i);
    return value - 1;
}

/* `SliceHeaderCache.code` and the reader's `qp`; negative if the layout is unknown. */
static Int known_qp(Meter *m, const uint8_t *head) {
    for (int i = 2; i < LAYOUT_BYTES; i++)
        if (head[i] == 3 && !head[i - 1] && !head[i - 2]) return -1; /* emulation prevention */
    if (!m->layouts) {
        PyObject *reader = get(m->object, names._reader);
        if (reader && reader != Py_None) m->layouts = get(reader, names.known_layouts);
        Py_XDECREF(reader);
    }
    int init_qp;
    const uint8_t *layout;
    Py_ssize_t left;
    if (!m->layouts || !PyArg_ParseTuple(m->layouts, "iy#", &init_qp, &layout, &left)) return -1;
    for (; left >= PACKED_LAYOUT_BYTES; left -= PACKED_LAYOUT_BYTES, layout += PACKED_LAYOUT_BYTES) {
        if (!has_layout(head, layout, layout + LAYOUT_BYTES)) continue;
        Int code = golomb_code(head, layout[2 * LAYOUT_BYTES]);
        return code < 0 ? -1 : init_qp + (code & 1 ? (code + 1) / 2 : -code / 2);
    }
    return -1;
}

/* `ComplexitySampler._slice` for a known layout; false leaves the slice to `classify`. */
static bool sample_slice(const Input *in, Meter *m, const uint8_t *payload, Int length) {
    uint8_t head[LAYOUT_BYTES];
    Int qp = copy_slice_head(in, payload, length, head) ? known_qp(m, head) : -1;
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
    store_meter(m);
    Int result = call(m->object, names.classify, "(OLL)", in->data, at, p->following);
    load_meter(m);
    if (result == UNDECIDED) return;
    if (result != OTHER && s->slice_search == SLICE_EXPECTED && s->key_offset < 0) {
        s->key_offset = s->au_start - s->start;
        s->key_ts = p->ts;
        s->flags |= FLAG_KEY;
    }
    s->slice_search = result == BEGIN ? KEY_EXPECTED : SLICE_SEEN;
}

static bool belongs(const Input *in, Scan *s, const Packet *p) {
    bool found = call(in->scanner, names._belongs, "(OLLLL)", in->data, s->pos, p->following,
                      s->expected, s->last_ts);
    if (found) load_types(in, s);
    return found;
}

static bool is_new_frame(const Input *in, const Scan *s, const Packet *p) {
    if (p->ts != s->last_ts && !s->slice_search) return true;
    if (p->ts == s->last_ts && s->last_type != s->marked_type) return false;
    return call(in->scanner, names._is_new, "(OLLLL)", in->data, s->pos, s->slice_search,
                au_size(s), p->ts - s->last_ts);
}

/* Begin an access unit; false if it belongs to the next piece. */
static bool begin_frame(Meter *m, Scan *s, Int ts) {
    Int age = ts - s->first_ts, step = (ts - s->last_ts) & MASK;
    if (age < 0 || age > s->usual_range) {
        if (s->first_ts >= 0 && s->limit < (age & MASK) && (age & MASK) < HALF) return false;
        if (s->last_ts >= 0 && s->jump < step && step < s->back) {
            if (s->pos > s->start) return false;
            s->flags |= FLAG_DISCONTINUITY;
        }
        s->usual_range = 0 <= age && age <= s->usual_step ? s->usual_step : -1;
    }
    s->frames++;
    if (m->object) {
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
    if (s->last_type == s->marked_type || p->ts != s->au_ts) {
        if (p->b1 != s->plain_type && p->b1 != s->marked_type && !belongs(in, s, p)) {
            /* Geovision numbers RTCP like video (quirk 25). */
            if (p->b1 < RTCP_FIRST || p->b1 > RTCP_LAST) s->expected = p->seq + 1;
            return true;
        }
        if (is_new_frame(in, s, p)) {
            if (!begin_frame(m, s, p->ts)) return false;
        } else if (p->ts != s->last_ts) { /* parameter sets had the previous frame's timestamp */
            s->last_ts = p->ts;
            if (s->key_offset == s->au_start - s->start) s->key_ts = p->ts;
        }
        if (s->first_ts < 0) s->first_ts = p->ts, s->usual_range = s->usual_step;
        s->au_ts = p->ts;
    }
    s->last_type = p->b1;
    if (s->slice_search && m->object) find_slice(in, m, s, p);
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
    if (p.start_of_frame == s->reference) {
        if (!follow_track(in, m, s, &p)) return FULL;
    } else if (p.start_of_frame == s->reports) {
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
        if (s->before >= 0)
            first = get_int(in->scanner, names._extended) + signed_step(s->before, s->first_ts);
        newest = first + signed_step(s->first_ts, s->last_ts);
        set_int(in->scanner, names._gop_frames, get_int(in->scanner, names._gop_frames) + s->frames);
        if (s->key_offset >= 0) {
            key = first + signed_step(s->first_ts, s->key_ts);
            if (!call(in->scanner, names._end_gop, "(LLL)", key, newest, s->before))
                s->key_offset = -1, key = 0, s->flags &= ~FLAG_KEY;
        }
        set_int(in->scanner, names._extended, newest);
    }
    if (PyErr_Occurred()) return;
    double complexity = m->sampled ? m->sampled * pow(2.0, m->bits / m->sampled) : 0;
    PyObject *arguments = Py_BuildValue(
        "((NNLLLLNLLdLd))", PySequence_GetSlice(in->data, s->start, s->pos),
        PyBool_FromLong(s->first_ts >= 0), first, newest, s->key_offset, key,
        new_flags(in, s->flags), s->packets, s->frames, complexity, m->sampled, m->onset);
    clear_samples(m);
    /* `tuple.__new__(ScannedPiece, fields)`, as the constructor of a named tuple is Python code. */
    newfunc new_tuple = (newfunc)PyType_GetSlot(&PyTuple_Type, Py_tp_new);
    PyObject *piece = arguments ? new_tuple((PyTypeObject *)in->piece_type, arguments, NULL) : NULL;
    if (piece) PyList_Append(in->pieces, piece);
    Py_XDECREF(piece);
    Py_XDECREF(arguments);
}

/* Scan one piece from `*pos`, and move `*pos` to its end; returns why it ended. */
static int scan(const Input *in, Meter *m, Int *pos, Int size) {
    Scan s;
    int stop;
    for (;;) {
        begin_scan(in, &s, *pos, size);
        do stop = scan_packet(in, m, &s);
        while (stop == GO_ON && !PyErr_Occurred());
        if (s.loss_at == s.pos) s.flags = s.flags_before_loss; /* the next piece has the loss */
        if (stop != NEED_MORE || !awaits_key_frame(in, &s)) break;
        clear_samples(m);
        if (s.au_start == s.start) return NEED_MORE;
        size = s.au_start; /* again, without the parameter sets */
    }
    store_scan(in, &s);
    if (s.pos > s.start) append_piece(in, m, &s);
    *pos = s.pos;
    return stop;
}

/* ---- The module; _packet_loop.pyi describes the arguments ---- */

static bool are_valid(const Input *in, Py_ssize_t kind_count, Int pos, Int size) {
    return kind_count == 256 && (in->header == 1 || in->header == 2) &&
           0 <= pos && pos <= size && size <= in->length &&
           PyTuple_Size(in->flag_values) == FLAG_VALUES &&
           PyType_IsSubtype((PyTypeObject *)in->piece_type, &PyTuple_Type);
}

static PyObject *scan_piece(PyObject *Py_UNUSED(module), PyObject *arguments) {
    Input in;
    Py_ssize_t kind_count;
    Int pos, size;
    Py_buffer buffer;
    if (!PyArg_ParseTuple(arguments, "O!O!y#LOOLLO!", &PyType_Type, &in.piece_type, &PyTuple_Type,
                          &in.flag_values, &in.kinds, &kind_count, &in.header, &in.scanner,
                          &in.data, &pos, &size, &PyList_Type, &in.pieces) ||
        PyObject_GetBuffer(in.data, &buffer, PyBUF_SIMPLE) < 0)
        return NULL;
    in.bytes = buffer.buf, in.length = buffer.len;
    if (!are_valid(&in, kind_count, pos, size))
        PyErr_SetString(PyExc_ValueError, "an argument of scan_piece is out of range");
    Meter m = {.object = get(in.scanner, names._activity_meter)};
    if (m.object == Py_None) Py_CLEAR(m.object);
    if (m.object) load_meter(&m);
    int stop = PyErr_Occurred() ? NEED_MORE : scan(&in, &m, &pos, size);
    if (m.object) store_meter(&m);
    Py_XDECREF(m.layouts);
    Py_XDECREF(m.object);
    PyBuffer_Release(&buffer);
    return PyErr_Occurred() ? NULL : Py_BuildValue("Li", pos, stop);
}

static PyMethodDef functions[] = {{"scan_piece", scan_piece, METH_VARARGS, NULL}, {0}};
static PyModuleDef definition = {
    PyModuleDef_HEAD_INIT, .m_name = "_packet_loop", .m_size = -1, .m_methods = functions,
};

PyMODINIT_FUNC PyInit__packet_loop(void) {
#define INTERN(name) if (!(names.name = PyUnicode_InternFromString(#name))) return NULL;
    NAMES(INTERN)
    PyObject *module = PyModule_Create(&definition);
    /* hatch_build.py defines SOURCE_CRC. */
    if (module && PyModule_AddIntConstant(module, "SOURCE_CRC", SOURCE_CRC) < 0) Py_CLEAR(module);
    return module;
}
