/* The Python module around slice.h. It checks every size, so no argument can corrupt memory. */

#include "../../../core/compiled.h"
#include "slice.h"

static bool is_valid(const Slice *slice, Py_ssize_t data_size, Py_ssize_t plane_size,
                     Py_ssize_t weight_count)
{
    int width = slice->width_mbs, height = slice->height_mbs;
    return 0 < width && width <= MAX_SIDE_MBS && 0 < height && height <= MAX_SIDE_MBS
           && plane_size == 16 * width * (16 * height + MARGIN_ROWS)
           && 0 <= slice->first_mb && slice->first_mb < width * height
           && 0 <= slice->qp && slice->qp < QP_COUNT
           && data_size >= PADDING_BYTES && weight_count == WEIGHT_COUNT;
}

static PyObject *decode_slice_for_python(PyObject *Py_UNUSED(module), PyObject *arguments)
{
    Slice slice;
    Py_buffer data, plane;
    Py_ssize_t weight_count;
    int allows_8x8, next_mb = NOT_DECODED;
    if (!PyArg_ParseTuple(arguments, "y*w*iiiipy#", &data, &plane, &slice.width_mbs,
                          &slice.height_mbs, &slice.first_mb, &slice.qp, &allows_8x8,
                          &slice.weights, &weight_count))
        return NULL;
    if (is_valid(&slice, data.len, plane.len, weight_count)) {
        slice.pixels = (uint8_t *)plane.buf + MARGIN_ROWS * 16 * slice.width_mbs;
        slice.allows_8x8 = allows_8x8;
        slice.input = (Input){.data = data.buf, .size = (size_t)data.len - PADDING_BYTES};
        Py_BEGIN_ALLOW_THREADS
        next_mb = decode_slice(&slice);
        Py_END_ALLOW_THREADS
    }
    PyBuffer_Release(&data);
    PyBuffer_Release(&plane);
    return PyLong_FromLong(next_mb);
}

static PyMethodDef methods[] = {
    {"decode_slice", decode_slice_for_python, METH_VARARGS, "See _luma.pyi."},
    {NULL, NULL, 0, NULL},
};

static PyModuleDef definition = {
    .m_base = PyModuleDef_HEAD_INIT, .m_name = "_luma", .m_size = -1, .m_methods = methods,
};

PyMODINIT_FUNC PyInit__luma(void)
{
    if (!processor_is_supported()) {
        PyErr_SetString(PyExc_ImportError, "the CPU lacks AVX2 or BMI2");
        return NULL;
    }
    prepare_tables();
    return new_module(&definition);
}
