/* The layers of the 8-bit detector for CPUs with AVX-512 VNNI.
 *
 * They give the same numbers as ONNX Runtime's QLinearConv and QLinearAdd, which are the reference
 * and run on all other CPUs. `compiled_layers.py` arranges the weights and calls them.
 *
 * Tensors are unsigned bytes with the channel as last axis. One instruction (VPDPBUSD) multiplies
 * four neighbouring bytes by four signed weights and adds them to a sum, for 16 sums at once.
 * Every function checks the shapes of its arrays, so no call reads or writes outside of them.
 */
#include "../../../core/compiled.h"

#if defined(__x86_64__)
#include <cpuid.h>
#include <immintrin.h>

#define VNNI __attribute__((target("avx512f,avx512bw,avx512vl,avx512vnni")))
/* Loops over registers must be unrolled, or their arrays stay in memory. */
#define INLINE static inline __attribute__((always_inline)) VNNI
#define UNROLL _Pragma("GCC unroll 8")

enum {
    LANES = 16,              /* sums in a vector */
    GROUP = 4,               /* bytes that one instruction adds to a sum */
    VECTORS = 4,             /* vectors of sums that become one vector of bytes */
    BLOCK = LANES * VECTORS, /* channels that are computed together */
    TILE = 6,                /* pixels that are computed together: 24 of the 32 registers */
    SIDE = 3,                /* of a depthwise kernel */
    PADDING = 2,             /* pixels after each line and column of the scaled picture */
};

/* The constants of a convolution. Biases and scales are filled up to whole blocks. */
typedef struct {
    const __m512i_u *weights;
    const int32_t *biases;
    const float *scales;
    int zero; /* the byte that stands for 0 in the result */
} Layer;

/* The compiler's built-in test always says no in Zig, which builds the wheels. */
static bool is_supported(void) {
    enum { SYSTEM_SAVES_AVX512 = 0xE6 }; /* bits of the register XCR0 */
    const unsigned wanted = bit_AVX512F | bit_AVX512BW | bit_AVX512VL;
    unsigned a, b, c, d;
    if (!__get_cpuid(1, &a, &b, &c, &d) || !(c & bit_OSXSAVE)) return false;
    __asm__ volatile("xgetbv" : "=a"(a), "=d"(d) : "c"(0));
    return (a & SYSTEM_SAVES_AVX512) == SYSTEM_SAVES_AVX512 &&
           __get_cpuid_count(7, 0, &a, &b, &c, &d) && (b & wanted) == wanted &&
           (c & bit_AVX512VNNI);
}

static inline Py_ssize_t smaller(Py_ssize_t a, Py_ssize_t b) { return a < b ? a : b; }

/* A mask for the first `count` bytes of a vector; `count` is positive. */
static inline uint64_t first_bytes(Py_ssize_t count) {
    return UINT64_MAX >> (BLOCK - smaller(count, BLOCK));
}

/* `_mm512_dpbusd_epi32`. With that intrinsic GCC 12 copies each sum, which halves the speed. */
INLINE __m512i add_products(__m512i sums, __m512i bytes, __m512i weights) {
    __asm__("vpdpbusd %2, %1, %0" : "+v"(sums) : "v"(bytes), "v"(weights));
    return sums;
}

/* Scales and rounds `count` vectors of sums. Each quarter of the result has four bytes of each. */
INLINE __m512i to_bytes(const __m512i *sums, int count, const float *scales, __m512i zero) {
    __m512i rounded[VECTORS] = {0};
    UNROLL for (int v = 0; v < count; v++) {
        __m512 scale = _mm512_loadu_ps(scales + v * LANES);
        rounded[v] = _mm512_cvtps_epi32(_mm512_mul_ps(_mm512_cvtepi32_ps(sums[v]), scale));
    }
    __m512i low = _mm512_adds_epi16(_mm512_packs_epi32(rounded[0], rounded[1]), zero);
    __m512i high = _mm512_adds_epi16(_mm512_packs_epi32(rounded[2], rounded[3]), zero);
    return _mm512_packus_epi16(low, count > 2 ? high : low);
}

/* ---- Convolution over all channels ---- */

/* The input of one line of the result: for each pixel, `rows` runs of `groups` groups of bytes. */
typedef struct {
    const uint8_t *start;
    Py_ssize_t pixels, pixel_step, rows, row_step, groups;
} Patches;

/* Computes `count` vectors of channels for a tile. A tile at the end repeats the last pixel. */
INLINE void convolve_tile(Patches in, Py_ssize_t first, Layer layer, int count, uint8_t *out,
                          Py_ssize_t channels, uint64_t mask) {
    __m512i sums[TILE][VECTORS];
    const uint8_t *patch[TILE];
    UNROLL for (int p = 0; p < TILE; p++) {
        patch[p] = in.start + smaller(first + p, in.pixels - 1) * in.pixel_step;
        UNROLL for (int v = 0; v < count; v++)
            sums[p][v] = _mm512_loadu_si512(layer.biases + v * LANES);
    }
    Py_ssize_t at = 0, row_end = in.groups * GROUP;
    for (Py_ssize_t left = in.rows * in.groups; left > 0; left--, layer.weights += count) {
        UNROLL for (int p = 0; p < TILE; p++) {
            int32_t group;
            memcpy(&group, patch[p] + at, GROUP);
            __m512i bytes = _mm512_set1_epi32(group);
            UNROLL for (int v = 0; v < count; v++)
                sums[p][v] = add_products(sums[p][v], bytes, layer.weights[v]);
        }
        if ((at += GROUP) == row_end) {
            row_end += in.row_step;
            at = row_end - in.groups * GROUP;
        }
    }
    __m512i in_order = _mm512_setr_epi32(0, 4, 8, 12, 1, 5, 9, 13, 2, 6, 10, 14, 3, 7, 11, 15);
    __m512i zero = _mm512_set1_epi16(layer.zero);
    UNROLL for (int p = 0; p < TILE; p++) {
        __m512i bytes = to_bytes(sums[p], count, layer.scales, zero);
        _mm512_mask_storeu_epi8(out + smaller(first + p, in.pixels - 1) * channels, mask,
                                _mm512_permutexvar_epi32(in_order, bytes));
    }
}

static VNNI void convolve_line(Patches in, Layer layer, uint8_t *out, Py_ssize_t channels) {
    for (Py_ssize_t first = 0; first < in.pixels; first += TILE) {
        for (Py_ssize_t c = 0; c < channels; c += BLOCK) {
            Layer block = {layer.weights + c / LANES * in.rows * in.groups, layer.biases + c,
                           layer.scales + c, layer.zero};
            uint64_t mask = first_bytes(channels - c);
            switch ((channels - c + LANES - 1) / LANES) { /* a constant count in each call */
            case 1: convolve_tile(in, first, block, 1, out + c, channels, mask); break;
            case 2: convolve_tile(in, first, block, 2, out + c, channels, mask); break;
            case 3: convolve_tile(in, first, block, 3, out + c, channels, mask); break;
            default: convolve_tile(in, first, block, VECTORS, out + c, channels, mask);
            }
        }
    }
}

/* ---- Depthwise convolution: 3 x 3 pixels of each channel ---- */

/* Three lines of the input. The mask of a line outside the picture is empty. */
typedef struct {
    const uint8_t *start[SIDE];
    uint64_t mask[SIDE];
    Py_ssize_t width, channels;
} Lines;

/* For each channel of a block, a group of three bytes that lie above each other, and a 0. The
 * channels are shuffled in the way that `to_bytes` undoes. */
typedef struct {
    __m512i groups[VECTORS];
} Column;

INLINE Column load_column(Lines in, Py_ssize_t x) {
    __m512i none = _mm512_setzero_si512(), line[SIDE];
    if (x < 0 || x >= in.width)
        return (Column){{none, none, none, none}};
    UNROLL for (int y = 0; y < SIDE; y++)
        line[y] = _mm512_maskz_loadu_epi8(in.mask[y], in.start[y] + x * in.channels);
    __m512i upper[] = {_mm512_unpacklo_epi8(line[0], line[1]),
                       _mm512_unpackhi_epi8(line[0], line[1])};
    __m512i lower[] = {_mm512_unpacklo_epi8(line[2], none), _mm512_unpackhi_epi8(line[2], none)};
    return (Column){{
        _mm512_unpacklo_epi16(upper[0], lower[0]), _mm512_unpackhi_epi16(upper[0], lower[0]),
        _mm512_unpacklo_epi16(upper[1], lower[1]), _mm512_unpackhi_epi16(upper[1], lower[1]),
    }};
}

/* Computes one block of channels for one line of the result; `x` is the first column it reads. */
INLINE void depthwise_line(Lines in, Py_ssize_t x, int stride, Layer layer, uint8_t *out,
                           Py_ssize_t pixels, uint64_t mask) {
    __m512i zero = _mm512_set1_epi16(layer.zero), weights[SIDE][VECTORS];
    memcpy(weights, layer.weights, sizeof weights);
    Column left = load_column(in, x), middle = load_column(in, x + 1);
    for (; pixels > 0; pixels--, x += stride, out += in.channels) {
        Column right = load_column(in, x + 2);
        __m512i sums[VECTORS];
        UNROLL for (int v = 0; v < VECTORS; v++) {
            sums[v] = _mm512_loadu_si512(layer.biases + v * LANES);
            sums[v] = add_products(sums[v], left.groups[v], weights[0][v]);
            sums[v] = add_products(sums[v], middle.groups[v], weights[1][v]);
            sums[v] = add_products(sums[v], right.groups[v], weights[2][v]);
        }
        _mm512_mask_storeu_epi8(out, mask, to_bytes(sums, VECTORS, layer.scales, zero));
        left = stride == 1 ? middle : right;
        middle = stride == 1 ? right : load_column(in, x + 3);
    }
}

/* Pixels of padding before the first one, as ONNX defines `SAME_UPPER`. */
static Py_ssize_t padding(Py_ssize_t size, Py_ssize_t result_size, int stride) {
    return ((result_size - 1) * stride + SIDE - size) / 2;
}

static VNNI void depthwise_picture(const Py_buffer *in, int stride, Layer layer, Py_buffer *out) {
    Py_ssize_t height = in->shape[0], width = in->shape[1], channels = in->shape[2];
    Py_ssize_t pixels = out->shape[1], x = -padding(width, pixels, stride);
    for (Py_ssize_t line = 0; line < out->shape[0]; line++) {
        Py_ssize_t top = line * stride - padding(height, out->shape[0], stride);
        for (Py_ssize_t c = 0; c < channels; c += BLOCK) {
            uint64_t mask = first_bytes(channels - c);
            Lines lines = {.width = width, .channels = channels};
            UNROLL for (int y = 0; y < SIDE; y++) {
                bool is_inside = top + y >= 0 && top + y < height;
                Py_ssize_t at = is_inside ? (top + y) * width * channels : 0;
                lines.start[y] = (uint8_t *)in->buf + at + c;
                lines.mask[y] = is_inside ? mask : 0;
            }
            Layer block = {layer.weights + c / LANES * SIDE, layer.biases + c, layer.scales + c,
                           layer.zero};
            uint8_t *result = (uint8_t *)out->buf + line * pixels * channels + c;
            if (stride == 1)
                depthwise_line(lines, x, 1, block, result, pixels, mask);
            else
                depthwise_line(lines, x, 2, block, result, pixels, mask);
        }
    }
}

/* ---- Steps that treat each byte alone ---- */

INLINE __m512 load_floats(const uint8_t *bytes, __mmask16 mask) {
    return _mm512_cvtepi32_ps(_mm512_cvtepu8_epi32(_mm_maskz_loadu_epi8(mask, bytes)));
}

INLINE void store_bytes(uint8_t *bytes, __mmask16 mask, __m512i values) {
    values = _mm512_max_epi32(values, _mm512_setzero_si512());
    _mm_mask_storeu_epi8(bytes, mask, _mm512_cvtusepi32_epi8(values));
}

static VNNI void add_bytes(const uint8_t *a, float a_scale, const uint8_t *b, float b_scale,
                           float offset, uint8_t *out, Py_ssize_t count) {
    for (Py_ssize_t at = 0; at < count; at += LANES) {
        __mmask16 mask = (__mmask16)first_bytes(count - at);
        __m512 sum = _mm512_set1_ps(offset);
        sum = _mm512_fmadd_ps(load_floats(b + at, mask), _mm512_set1_ps(b_scale), sum);
        sum = _mm512_fmadd_ps(load_floats(a + at, mask), _mm512_set1_ps(a_scale), sum);
        store_bytes(out + at, mask, _mm512_cvtps_epi32(sum));
    }
}

/* ONNX's Mul, Sub and QuantizeLinear, each with its own rounding. */
static VNNI void scale_bytes(const uint8_t *in, float factor, float offset, float scale, int zero,
                             uint8_t *out, Py_ssize_t count) {
    for (Py_ssize_t at = 0; at < count; at += LANES) {
        __mmask16 mask = (__mmask16)first_bytes(count - at);
        __m512 numbers = load_floats(in + at, mask) * factor - offset;
        __m512i rounded = _mm512_cvtps_epi32(numbers / scale);
        store_bytes(out + at, mask, _mm512_add_epi32(rounded, _mm512_set1_epi32(zero)));
    }
}

/* ---- Python's side ---- */

/* The arrays of a call. */
typedef struct {
    Py_buffer in, weights, biases, scales, out;
} Arrays;

/* A converter for `PyArg_ParseTuple`; it is called again without an object if parsing fails. */
static int get_buffer(PyObject *object, Py_buffer *view, int flags) {
    if (object == NULL) {
        PyBuffer_Release(view);
        return 1;
    }
    return PyObject_GetBuffer(object, view, flags) == 0 ? Py_CLEANUP_SUPPORTED : 0;
}

static int strided(PyObject *object, void *view) { return get_buffer(object, view, PyBUF_STRIDES); }
static int dense(PyObject *object, void *view) { return get_buffer(object, view, PyBUF_ND); }
static int writable(PyObject *object, void *view) { return get_buffer(object, view, PyBUF_CONTIG); }

static bool has_axes(const Py_buffer *view, int count) {
    return view->ndim == count && view->itemsize == 1 && view->len > 0;
}

static Py_ssize_t round_up(Py_ssize_t count, int step) { return (count + step - 1) / step * step; }

/* Whether the result has three axes, and a bias and a scale for each of its channels. */
static bool fits_result(const Arrays *a) {
    return has_axes(&a->out, 3) && a->scales.len == a->biases.len &&
           a->biases.len == round_up(a->out.shape[2], BLOCK) * (Py_ssize_t)sizeof(int32_t);
}

static PyObject *finish(bool fits) {
    if (fits)
        Py_RETURN_NONE;
    PyErr_SetString(PyExc_ValueError, "the shapes of the arrays do not fit each other");
    return NULL;
}

static void release(Arrays *a) {
    Py_buffer *views[] = {&a->in, &a->weights, &a->biases, &a->scales, &a->out};
    for (size_t i = 0; i < sizeof views / sizeof *views; i++)
        PyBuffer_Release(views[i]);
}

static PyObject *convolve(PyObject *module, PyObject *args) {
    Arrays a;
    unsigned char zero;
    if (!PyArg_ParseTuple(args, "O&y*y*y*bO&", strided, &a.in, &a.weights, &a.biases, &a.scales,
                          &zero, writable, &a.out))
        return NULL;
    const Py_ssize_t *shape = a.in.shape, *steps = a.in.strides;
    bool fits = fits_result(&a) && has_axes(&a.in, 4) && steps[3] == 1 && shape[3] % GROUP == 0 &&
                shape[0] == a.out.shape[0] && shape[1] == a.out.shape[1] &&
                a.weights.len / round_up(a.out.shape[2], LANES) == shape[2] * shape[3];
    Layer layer = {a.weights.buf, a.biases.buf, a.scales.buf, zero};
    for (Py_ssize_t line = 0; fits && line < shape[0]; line++) {
        Patches in = {(uint8_t *)a.in.buf + line * steps[0], shape[1], steps[1], shape[2], steps[2],
                      shape[3] / GROUP};
        Py_ssize_t channels = a.out.shape[2];
        convolve_line(in, layer, (uint8_t *)a.out.buf + line * shape[1] * channels, channels);
    }
    release(&a);
    return finish(fits);
}

static PyObject *convolve_depthwise(PyObject *module, PyObject *args) {
    Arrays a;
    unsigned char stride, zero;
    if (!PyArg_ParseTuple(args, "O&by*y*y*bO&", dense, &a.in, &stride, &a.weights, &a.biases,
                          &a.scales, &zero, writable, &a.out))
        return NULL;
    const Py_ssize_t *shape = a.in.shape;
    bool fits = fits_result(&a) && has_axes(&a.in, 3) && (stride == 1 || stride == 2) &&
                a.out.shape[0] == (shape[0] + stride - 1) / stride &&
                a.out.shape[1] == (shape[1] + stride - 1) / stride && a.out.shape[2] == shape[2] &&
                a.weights.len == round_up(shape[2], BLOCK) * SIDE * GROUP;
    if (fits)
        depthwise_picture(&a.in, stride, (Layer){a.weights.buf, a.biases.buf, a.scales.buf, zero},
                          &a.out);
    release(&a);
    return finish(fits);
}

static PyObject *add(PyObject *module, PyObject *args) {
    Py_buffer a, b, out;
    float a_scale, b_scale, offset;
    if (!PyArg_ParseTuple(args, "y*fy*ffw*", &a, &a_scale, &b, &b_scale, &offset, &out))
        return NULL;
    bool fits = a.len == out.len && b.len == out.len;
    if (fits)
        add_bytes(a.buf, a_scale, b.buf, b_scale, offset, out.buf, out.len);
    PyBuffer_Release(&a);
    PyBuffer_Release(&b);
    PyBuffer_Release(&out);
    return finish(fits);
}

static PyObject *scale_picture(PyObject *module, PyObject *args) {
    Py_buffer in, out;
    float factor, offset, scale;
    unsigned char zero;
    if (!PyArg_ParseTuple(args, "O&fffbO&", dense, &in, &factor, &offset, &scale, &zero, writable,
                          &out))
        return NULL;
    bool fits = has_axes(&in, 3) && has_axes(&out, 3) && in.shape[2] == out.shape[2] &&
                in.shape[0] + PADDING == out.shape[0] && in.shape[1] + PADDING == out.shape[1];
    for (Py_ssize_t line = 0; fits && line < in.shape[0]; line++) {
        Py_ssize_t count = in.shape[1] * in.shape[2];
        scale_bytes((uint8_t *)in.buf + line * count, factor, offset, scale, zero,
                    (uint8_t *)out.buf + line * out.shape[1] * out.shape[2], count);
    }
    PyBuffer_Release(&in);
    PyBuffer_Release(&out);
    return finish(fits);
}

static PyMethodDef functions[] = {
    {"scale_picture", scale_picture, METH_VARARGS, NULL},
    {"convolve", convolve, METH_VARARGS, NULL},
    {"convolve_depthwise", convolve_depthwise, METH_VARARGS, NULL},
    {"add", add, METH_VARARGS, NULL},
    {NULL},
};

#else
static bool is_supported(void) { return false; }
static PyMethodDef functions[] = {{NULL}};
#endif

static PyModuleDef definition = {PyModuleDef_HEAD_INIT, "_convolutions", NULL, 0, NULL};

/* On another CPU the module has no functions, so that none of them can be called. */
PyMODINIT_FUNC PyInit__convolutions(void) {
    PyObject *module = new_module(&definition);
    if (module == NULL ||
        PyModule_AddObjectRef(module, "IS_SUPPORTED", is_supported() ? Py_True : Py_False) < 0 ||
        (is_supported() && PyModule_AddFunctions(module, functions) < 0))
        Py_CLEAR(module);
    return module;
}
