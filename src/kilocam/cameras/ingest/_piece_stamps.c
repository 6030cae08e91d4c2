/* The usual case of `PieceStamper.pass_on` of piece_stamper.py: a piece with media, without a loss,
 * a jump or a gap before it.
 *
 * The Python methods are the reference, and the names here are their names. Change both together:
 * tests/property/cameras/ingest/test_compiled_stamps.py compares them.
 */
#include "../../core/compiled.h"

#define MAX_TS (1LL << 41) /* no time in microseconds overflows; 280 days at 90 kHz */
enum { SECOND = 1000000, MIN_GAP_US = SECOND, FLAG_KEY = 1 };
enum { MAX_SLEW_PPM = 500, STEP_US = SECOND, SETTLING_US = 5 * SECOND }; /* media_clock.py */
enum { /* the fields of a ScannedPiece */
    PAYLOAD, MEDIA, FIRST_TS, LAST_TS, KEY_OFFSET, KEY_TS, FLAGS, PACKETS, FRAMES, COMPLEXITY,
    SAMPLED, ONSET, SCANNED_FIELDS,
};

#define NAMES(X) X(_camera) X(_media_clock) X(_number) X(_start_bucket) X(_tenant)
static struct { NAMES(DECLARE) } names;

/* ---- The state ---- */

typedef struct { /* ClockState */
    PyObject_HEAD
    Int offset, target, low, low_until, last_us, started_us;
    char is_started;
} Clock;

typedef struct { /* StamperState */
    PyObject_HEAD
    Int rate, wall_us, end_us, media_ts, frame_ts, key_us, gop_us, clock_set_us, last_packet_us;
    Int packets, frames, playable_frames;
    char is_decodable, was_clock_set, has_media_arrived;
} Stamper;

typedef struct { /* SessionState */
    PyObject_HEAD
    Int live_until_us, next_offset_us, next_tasks_us, receive_buffer_bytes, bytes, read_bytes;
} Session;

static PyMemberDef clock_members[] = {
    PRIVATE(Clock, offset), PRIVATE(Clock, target), PRIVATE(Clock, low), PRIVATE(Clock, low_until),
    PRIVATE(Clock, last_us), PRIVATE(Clock, started_us),
    {"_is_started", T_BOOL, offsetof(Clock, is_started)}, {0},
};
static PyMemberDef stamper_members[] = {
    PRIVATE(Stamper, rate), PRIVATE(Stamper, wall_us), PRIVATE(Stamper, media_ts),
    PRIVATE(Stamper, frame_ts), PRIVATE(Stamper, key_us), PRIVATE(Stamper, clock_set_us),
    PUBLIC(Stamper, end_us), PUBLIC(Stamper, gop_us), PUBLIC(Stamper, last_packet_us),
    PUBLIC(Stamper, packets), PUBLIC(Stamper, frames), PUBLIC(Stamper, playable_frames),
    {"_is_decodable", T_BOOL, offsetof(Stamper, is_decodable)},
    {"_was_clock_set", T_BOOL, offsetof(Stamper, was_clock_set)},
    {"has_media_arrived", T_BOOL, offsetof(Stamper, has_media_arrived)}, {0},
};
static PyMemberDef session_members[] = {
    PRIVATE(Session, live_until_us), PRIVATE(Session, next_offset_us),
    PRIVATE(Session, next_tasks_us), PRIVATE(Session, receive_buffer_bytes),
    PUBLIC(Session, bytes), PUBLIC(Session, read_bytes), {0},
};
static PyTypeObject *clock_type, *stamper_type;

typedef struct { /* the numbers of a ScannedPiece */
    Int first_ts, last_ts, key_offset, key_ts, flags, packets, frames;
} Scanned;

static Int smaller(Int one, Int other) { return one < other ? one : other; }
static Int larger(Int one, Int other) { return one > other ? one : other; }

/* ---- MediaClock.observe, in two steps ---- */

/* Find the offset after an observation; false if it would jump. */
static bool find_offset(const Clock *c, Int delta, Int arrival_us, Int *offset) {
    Int target = smaller(delta, c->target), error = target - c->offset;
    if (!c->is_started || arrival_us < c->last_us || error < -STEP_US || error > STEP_US)
        return false;
    Int max_change = (arrival_us - c->last_us) * MAX_SLEW_PPM / SECOND;
    if (error < 0 && arrival_us - c->started_us < SETTLING_US) *offset = target;
    else *offset = c->offset + larger(-max_change, smaller(max_change, error));
    return true;
}

static void observe(Clock *c, Int delta, Int arrival_us, Int offset) {
    c->low = smaller(delta, c->low), c->target = smaller(delta, c->target);
    c->offset = offset, c->last_us = arrival_us;
    if (arrival_us >= c->low_until)
        call((PyObject *)c, names._start_bucket, "(LL)", delta, arrival_us);
}

/* ---- PieceStamper ---- */

static bool is_small(Int ts) { return 0 <= ts && ts < MAX_TS; }

static bool read_usual(PyObject *scanned, Scanned *p) {
#define NUMBER(index) PyLong_AsLongLong(PyTuple_GetItem(scanned, index))
    *p = (Scanned){
        NUMBER(FIRST_TS), NUMBER(LAST_TS), NUMBER(KEY_OFFSET), NUMBER(KEY_TS), NUMBER(FLAGS),
        NUMBER(PACKETS), NUMBER(FRAMES),
    };
    return !PyErr_Occurred() && PyTuple_GetItem(scanned, MEDIA) == Py_True && p->flags <= FLAG_KEY &&
           is_small(p->first_ts) && is_small(p->last_ts) && is_small(p->key_ts);
}

static Int media_us(const Stamper *s, Int ts) { return ts * SECOND / s->rate; }

/* `_emit`, without the sink. */
static PyObject *new_piece(PyObject *type, Stamper *s, Int offset, PyObject *scanned,
                           const Scanned *p) {
    Int span_ts = larger(0, p->last_ts - p->first_ts), key_us = 0;
    if (span_ts && p->frames > 1) s->frame_ts = span_ts / (p->frames - 1);
    Int duration_us = media_us(s, span_ts + s->frame_ts);
    s->wall_us = media_us(s, p->first_ts) + offset, s->end_us = s->wall_us + duration_us;
    s->media_ts = p->first_ts, s->has_media_arrived = true;
    if (p->key_offset >= 0) {
        key_us = media_us(s, p->key_ts) + offset;
        s->gop_us = s->key_us ? key_us - s->key_us : 0;
        s->key_us = key_us, s->is_decodable = true;
    }
    if (s->is_decodable) s->playable_frames += p->frames;
    s->packets += p->packets, s->frames += p->frames;
#define SAME(index) Py_NewRef(PyTuple_GetItem(scanned, index))
    PyObject *stamper = (PyObject *)s, *fields[] = {
        get(stamper, names._tenant), get(stamper, names._camera), get(stamper, names._number),
        PyLong_FromLongLong(s->wall_us), PyLong_FromLongLong(duration_us), SAME(FIRST_TS),
        SAME(KEY_OFFSET), PyLong_FromLongLong(key_us), SAME(FLAGS), SAME(PACKETS), SAME(FRAMES),
        SAME(COMPLEXITY), SAME(SAMPLED), SAME(PAYLOAD), SAME(ONSET),
    };
    return new_named_tuple(type, fields, sizeof fields / sizeof *fields);
}

static PyObject *stamp(PyObject *type, Stamper *s, Clock *c, PyObject *scanned, Int arrival_us) {
    Scanned p;
    Int offset;
    if (!read_usual(scanned, &p)) return PyErr_Occurred() ? NULL : Py_NewRef(Py_None);
    if (s->was_clock_set || s->rate < 1 || !is_small(s->frame_ts)) Py_RETURN_NONE;
    Int delta = arrival_us - media_us(s, p.last_ts);
    if (!find_offset(c, delta, arrival_us, &offset) ||
        media_us(s, p.first_ts) + offset - s->end_us >= MIN_GAP_US)
        Py_RETURN_NONE;
    observe(c, delta, arrival_us, offset);
    return new_piece(type, s, offset, scanned, &p);
}

/* ---- The module; _piece_stamps.pyi describes the arguments ---- */

static PyObject *stamp_usual(PyObject *Py_UNUSED(module), PyObject *const *given, Py_ssize_t count) {
    if (count != 4 || !is_tuple_type(given[0]) || !PyObject_TypeCheck(given[1], stamper_type) ||
        PyTuple_Size(given[2]) != SCANNED_FIELDS)
        return PyErr_Format(PyExc_TypeError, "stamp_usual has wrong arguments");
    Int arrival_us = PyLong_AsLongLong(given[3]);
    PyObject *clock = get(given[1], names._media_clock), *piece = NULL;
    if (clock && PyObject_TypeCheck(clock, clock_type))
        piece = stamp(given[0], (Stamper *)given[1], (Clock *)clock, given[2], arrival_us);
    else if (clock) PyErr_SetString(PyExc_TypeError, "the clock is no MediaClock");
    Py_XDECREF(clock);
    return piece;
}

static PyMethodDef functions[] = {FAST_FUNCTION(stamp_usual), {0}};
static PyModuleDef definition = {
    PyModuleDef_HEAD_INIT, .m_name = "_piece_stamps", .m_size = -1, .m_methods = functions,
};

PyMODINIT_FUNC PyInit__piece_stamps(void) {
    NAMES(INTERN)
    PyObject *module = new_module(&definition);
    if (!module) return NULL;
    clock_type = add_type(module, "_piece_stamps.ClockState", sizeof(Clock), clock_members);
    stamper_type = add_type(module, "_piece_stamps.StamperState", sizeof(Stamper), stamper_members);
    add_type(module, "_piece_stamps.SessionState", sizeof(Session), session_members);
    if (PyErr_Occurred()) Py_CLEAR(module);
    return module;
}
